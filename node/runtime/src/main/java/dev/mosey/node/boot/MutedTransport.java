package dev.mosey.node.boot;

import dev.mosey.node.cluster.Transport;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WireMessage;

/**
 * A transport that drops all messages, for a host that must not report to any home, not even the
 * local one.
 */
record MutedTransport(Transport delegate) implements Transport {
  @Override
  public HostId self() {
    return delegate.self();
  }

  @Override
  public void send(NodeName recipient, WireMessage message) {
    // Homes that expect a report treat this host as unreachable.
  }
}
