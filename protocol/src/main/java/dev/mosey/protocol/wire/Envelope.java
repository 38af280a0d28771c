package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;

/**
 * A message together with its sender and recipient.
 *
 * @param from the sender and its current session
 * @param to the recipient; a node with another name drops the message
 * @param message the payload
 */
public record Envelope(HostId from, NodeName to, WireMessage message) {}
