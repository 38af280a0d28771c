/** Online rotation of the cluster key. */
package dev.mosey.policy.key;
