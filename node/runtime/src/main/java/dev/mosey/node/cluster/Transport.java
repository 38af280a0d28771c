package dev.mosey.node.cluster;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WireMessage;

/**
 * Sends messages to nodes by name. Never blocks, and never throws because a node is unreachable: an
 * undeliverable message is dropped, and the protocol's next exchange recovers from the loss.
 * Thread-safe.
 */
public interface Transport {
  /** Returns this node's name and current session. */
  HostId self();

  /** Sends a message with at-most-once delivery. A message to this node is delivered locally. */
  void send(NodeName recipient, WireMessage message);
}
