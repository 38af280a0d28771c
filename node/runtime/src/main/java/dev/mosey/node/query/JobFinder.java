package dev.mosey.node.query;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.ProcessId;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Looks up a job or task on its home, which may be another node. */
@FunctionalInterface
public interface JobFinder {
  /** Completes with an empty result if the home has no such job, and fails if it is unreachable. */
  CompletableFuture<Optional<JobView>> find(ProcessId id);
}
