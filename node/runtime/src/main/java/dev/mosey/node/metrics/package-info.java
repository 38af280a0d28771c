/**
 * Instruments that the parts of a node use to report measurements to {@code /metrics}. Start at
 * {@link Histogram}.
 */
package dev.mosey.node.metrics;
