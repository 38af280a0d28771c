package dev.mosey.node.stream;

import dev.mosey.protocol.id.NodeName;
import java.io.IOException;

/** Opens a dedicated connection to a service of another node's {@link BlobServer}. */
public interface StreamConnector {
  /** Returns null if the node declines the request line. */
  BlobConnectionPool.Duplex open(NodeName node, String line) throws IOException;
}
