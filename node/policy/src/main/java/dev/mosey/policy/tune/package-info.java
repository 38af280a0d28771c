/**
 * The tunes: cluster-wide thresholds and cost parameters for the balancer. All code is pure. Start
 * at {@code Tune}.
 */
package dev.mosey.policy.tune;
