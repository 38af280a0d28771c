/** Partner clusters: named subsets of the pool, with their access and preemption rules. */
package dev.mosey.policy.partner;
