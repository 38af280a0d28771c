/**
 * Produces the Prometheus metrics and the health reports. Start at {@link Metrics} and {@link
 * Health}.
 */
package dev.mosey.node.gateway.metrics;
