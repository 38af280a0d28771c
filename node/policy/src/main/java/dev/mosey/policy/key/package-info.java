/** Online rotation of the cluster key. Start at {@code KeyRing}. */
package dev.mosey.policy.key;
