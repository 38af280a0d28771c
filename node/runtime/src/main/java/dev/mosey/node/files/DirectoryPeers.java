package dev.mosey.node.files;

import dev.mosey.node.files.DirectoryInspector.Evidence;
import dev.mosey.node.files.DirectoryInspector.Finding;
import dev.mosey.protocol.id.NodeName;
import java.util.concurrent.CompletableFuture;

/**
 * The calls that {@link DirectoryVerifier} makes to other nodes. A call fails if no response
 * arrives.
 */
public interface DirectoryPeers {
  /** Asks a node to compare its directory with the evidence. */
  CompletableFuture<Finding> compare(NodeName node, Evidence evidence);

  /** Asks the origin of a directory to check the calling node. */
  CompletableFuture<Finding> requestCheck(NodeName origin, String user, String path);
}
