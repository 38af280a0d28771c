/** Access control for multi-user clusters. */
package dev.mosey.policy.right;
