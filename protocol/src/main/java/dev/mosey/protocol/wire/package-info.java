/**
 * The messages between nodes, which {@link dev.mosey.protocol.wire.WireMessage} lists. Start with
 * {@link dev.mosey.protocol.wire.Report} and {@link dev.mosey.protocol.wire.Orders}, by which a
 * host and a home reconcile their tasks.
 */
package dev.mosey.protocol.wire;
