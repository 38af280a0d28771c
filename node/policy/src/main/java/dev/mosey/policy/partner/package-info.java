/**
 * Partner clusters: named subsets of the pool, with their access and preemption rules. Start at
 * {@code Partners}.
 */
package dev.mosey.policy.partner;
