/** Instruments that the parts of a node use to report measurements to {@code /metrics}. */
package dev.mosey.node.metrics;
