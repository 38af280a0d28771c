package dev.mosey.node.boot;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.WireMessage;

/**
 * The home's transport, which drops orders, and thus lease renewals, unless the home holds the
 * writer lease on its job records. A guest's lease counts from the send time of the report being
 * answered, so no granted lease starts after the writer lease has expired. The host's next report
 * triggers dropped orders again.
 */
record FencedTransport(Transport delegate, BooksStore books) implements Transport {
  @Override
  public HostId self() {
    return delegate.self();
  }

  @Override
  public void send(NodeName recipient, WireMessage message) {
    if (message instanceof Orders && !books.holdsWriterLease()) {
      return;
    }
    delegate.send(recipient, message);
  }
}
