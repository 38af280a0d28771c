/**
 * Checkpoints unmodified commands with CRIU, and probes whether this machine supports that. Start
 * at {@link dev.mosey.node.host.live.CriuCheckpointer}.
 */
package dev.mosey.node.host.live;
