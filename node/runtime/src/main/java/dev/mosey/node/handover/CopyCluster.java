package dev.mosey.node.handover;

import dev.mosey.protocol.id.NodeName;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The queries and notices through which {@link StoredCopies} reaches the cluster. */
public interface CopyCluster {

  /** A request to an origin to open a transfer. */
  enum Notice {
    RESULTS_READY,
    FILES_NEEDED
  }

  NodeName self();

  /** Maps each copy to the unfinished jobs that work on it, with their finished tasks. */
  CompletableFuture<Map<String, Map<Long, Integer>>> progressByCopy();

  boolean isReachable(NodeName node);

  /** Completes with the reason if the origin refuses, and fails if it does not answer. */
  CompletableFuture<Optional<String>> send(NodeName origin, Notice notice, String copy);
}
