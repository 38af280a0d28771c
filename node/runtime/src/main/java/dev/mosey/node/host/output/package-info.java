/**
 * Buffers a guest's output until its home acknowledges the bytes. Start at {@link
 * dev.mosey.node.host.output.Outbox}.
 */
package dev.mosey.node.host.output;
