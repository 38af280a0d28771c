package dev.mosey.node.home;

import dev.mosey.policy.home.message.BooksCommand.DependencyEnded;
import dev.mosey.protocol.id.JobId;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** Looks up the outcome of a job that belongs to another home. */
@FunctionalInterface
public interface RemoteDependencies {
  /**
   * Queries the job's home.
   *
   * @return the job's progress or final outcome; empty if its home cannot report either yet; the
   *     caller retries later, as it does after a failure. A final outcome lists no tasks if the
   *     home does not know the job
   */
  CompletionStage<Optional<DependencyEnded>> find(JobId job);
}
