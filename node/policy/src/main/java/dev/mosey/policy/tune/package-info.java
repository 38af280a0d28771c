/** The tunes: cluster-wide thresholds and cost parameters for the balancer. All code is pure. */
package dev.mosey.policy.tune;
