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
   * @return empty if the job has not finished or its home does not respond; the caller retries
   *     later, as it does after a failure. Both {@code ok} and {@code bad} are empty if the home
   *     does not know the job
   */
  CompletionStage<Optional<DependencyEnded>> find(JobId job);
}
