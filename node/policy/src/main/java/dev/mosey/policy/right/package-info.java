/** Access control for multi-user clusters. Start at {@code AccessPolicy}. */
package dev.mosey.policy.right;
