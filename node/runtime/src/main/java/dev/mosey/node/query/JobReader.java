package dev.mosey.node.query;

import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.route.OutputPart;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.SumView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ArraySpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.NullUnmarked;

/** The gateway's read access to the active and finished jobs of the local home. */
@NullUnmarked
public interface JobReader {
  /** Finds a task by array index, or the whole job if {@code taskIndex} is -1. */
  CompletableFuture<Optional<JobView>> find(JobId job, int taskIndex);

  /**
   * Returns true while the history still awaits the result of copying the task's output to a file,
   * or an array's task counts.
   */
  CompletableFuture<Boolean> hasPendingDetails(JobId job, int taskIndex);

  /** Returns the most recently submitted job, or empty if there is none or it has been purged. */
  CompletableFuture<Optional<JobView>> findNewest();

  /**
   * Returns the task indices of an array, or empty if the job is not an array or does not exist.
   */
  CompletableFuture<Optional<ArraySpec>> findArraySpec(JobId job);

  /** Returns the tasks of a local array, grouped by state. */
  CompletableFuture<Map<State, TaskRangeSet>> tasksByState(JobView array);

  /**
   * Returns a page of this home's jobs: active jobs first, then finished jobs if requested. With
   * {@code historyOnly}, returns only finished jobs.
   */
  CompletableFuture<Page<JobView>> list(HomeQuery query, boolean historyOnly);

  /** Returns a page of totals over this home's finished jobs. See {@link JobHistory#totals}. */
  CompletableFuture<Page<SumView>> totals(HomeQuery query, List<String> keys);

  /**
   * Explains why a task is pending, is not migrating or has migrated. For a whole array, explains
   * the first pending task, or else the first running one.
   *
   * @param node the node to evaluate as a host; if empty, all nodes are evaluated for a task that
   *     is waiting for capacity
   */
  CompletableFuture<Optional<WhyView>> explain(JobId job, int taskIndex, Optional<NodeName> node);

  /**
   * Explains why the first task in this home's queue is pending. The list is empty if no task is
   * pending.
   */
  CompletableFuture<List<WhyView>> explainQueue();

  /** Reads a chunk of a task's stored output. */
  CompletableFuture<Optional<OutputPart>> readOutput(JobId job, int taskIndex, OutputQuery query);
}
