package dev.mosey.node.home.history;

import dev.mosey.node.store.table.ArrayTotals;
import dev.mosey.node.store.table.BusyPeriods;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.message.BooksCommand.DependencyEnded;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import java.time.Instant;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** Queries the finished jobs of this home. Thread-safe. The methods block on store reads. */
public final class JobHistory {
  private static final double MILLIS_PER_SECOND = 1000.0;

  private static final HistoryTotals.Limits TOTALS_LIMITS =
      new HistoryTotals.Limits(50_000, 32 * 1024);

  private final HistoryStore store;
  private final NodeName home;

  public JobHistory(HistoryStore store, NodeName home) {
    this.store = store;
    this.home = home;
  }

  /**
   * A page of finished jobs, newest first.
   *
   * @param views the matching rows
   * @param next the cursor for the next page; empty at the end
   */
  public record HistoryPage(List<JobView> views, Optional<String> next) {}

  /** Returns a finished job or task. An array task is merged with the fields of its array. */
  public Optional<JobView> find(ProcessId id) {
    return find(id, Optional.empty(), job -> Optional.empty());
  }

  /**
   * Looks up a task that may not be in the store yet, or whose array may still be running.
   *
   * @param unprojectedRow the task's unwritten row, if any, read before this call
   * @param liveJobs looks up a job in the job records
   */
  public Optional<JobView> find(
      ProcessId id, Optional<JobView> unprojectedRow, Function<JobId, Optional<JobView>> liveJobs) {
    Optional<JobView> row = unprojectedRow.or(() -> store.get(id).map(HistoryRow::viewOf));
    if (row.isEmpty() || !id.isElement()) {
      return row;
    }
    return liveJobs
        .apply(id.jobId())
        .or(() -> find(id.jobId().process(ProcessId.SINGLE)))
        .map(job -> JobViews.merge(row.get(), job));
  }

  public boolean contains(ProcessId id) {
    return store.get(id).isPresent();
  }

  /**
   * Returns a page of the rows that match the query.
   *
   * @param unprojectedRows the rows not yet in the store, newest first, read before this call
   * @param activeArrays the unfinished arrays that have finished tasks, read at the same time
   * @throws IllegalArgumentException if the query's cursor is invalid
   */
  public HistoryPage list(
      HomeQuery query, List<HistoryRow> unprojectedRows, List<JobView> activeArrays) {
    return new HistoryListing(store, home, query, unprojectedRows, activeArrays).read();
  }

  /**
   * Adds the usage of an array's finished tasks to its view. Other views are returned as they are.
   */
  public JobView withTotals(JobView job) {
    boolean hasFinishedTasks =
        job.tasks() != null && job.tasks().keySet().stream().map(State::of).anyMatch(State::isEnd);
    if (!hasFinishedTasks || !store.isIndexed()) {
      return job;
    }
    ArrayTotals totals = store.index().totals(JobId.parse(job.id()).number());
    if (totals.firstStartMillis() == 0) {
      return job;
    }
    long startMillis = totals.firstStartMillis();
    BusyPeriods busy = totals.busy();
    if (job.started() != null) {
      long placedMillis = job.started().toEpochMilli();
      startMillis = Math.min(startMillis, placedMillis);
      if (job.runSeconds() != null) {
        busy =
            busy.plus(
                placedMillis, placedMillis + Math.round(job.runSeconds() * MILLIS_PER_SECOND));
      }
    }
    if (job.ended() != null) {
      // The last tasks may not be in the store yet.
      busy = busy.plus(totals.lastEndMillis(), job.ended().toEpochMilli());
    }
    return job.withUsage(
        Instant.ofEpochMilli(startMillis),
        busy.millisSince(startMillis) / MILLIS_PER_SECOND,
        totals.cpuMillis() / MILLIS_PER_SECOND + (job.cpuSeconds() == null ? 0 : job.cpuSeconds()),
        job.ended() == null || totals.peakRssBytes() == 0 ? null : totals.peakRssBytes());
  }

  /** Returns the finished job with the highest assigned number up to {@code number}. */
  public Optional<NumberedJob> jobAtOrBelow(int number) {
    return store
        .index()
        .jobAtOrBelow(number)
        .flatMap(job -> find(new ProcessId(home, job, ProcessId.SINGLE)))
        .filter(job -> job.number() != null)
        .map(NumberedJob::of);
  }

  /**
   * Aggregates matching jobs with {@link HistoryTotals#aggregate}, limiting the result to what fits
   * in one message between nodes.
   */
  public HistoryTotals.PartialTotals totals(
      HomeQuery query, List<String> keys, List<HistoryRow> unprojectedRows, long afterJob) {
    return new HistoryTotals(store, home, TOTALS_LIMITS)
        .aggregate(query, keys, unprojectedRows, afterJob);
  }

  /**
   * Returns the outcome of a job that has left the job records. Both task lists are empty if the
   * job is unknown.
   */
  public DependencyEnded dependencyOutcome(JobId job) {
    Optional<JobView> row = find(job.process(ProcessId.SINGLE));
    if (row.isEmpty()) {
      return new DependencyEnded(job, /* array= */ null, List.of(), List.of());
    }
    TaskRangeSet succeededTasks = new TaskRangeSet();
    TaskRangeSet failedTasks = new TaskRangeSet();
    tasksByState(row.get())
        .forEach((state, ranges) ->
            ranges.ranges().forEach((state == State.DONE ? succeededTasks : failedTasks)::add));
    return new DependencyEnded(
        job, arrayOf(row.get()), succeededTasks.ranges(), failedTasks.ranges());
  }

  /** Returns the tasks of a finished job, grouped by state. */
  public Map<State, TaskRangeSet> tasksByState(JobView job) {
    Map<State, TaskRangeSet> tasks = new EnumMap<>(State.class);
    ArraySpec array = arrayOf(job);
    if (array == null || job.tasks().size() == 1) {
      tasks.put(stateOf(job), TaskRangeSet.all(array == null ? 1 : array.size()));
      return tasks;
    }
    JobId id = JobId.parse(job.id());
    if (store.isIndexed()) {
      return indexedTasksByState(id, array, job.tasks());
    }
    for (int position = 0; position < array.size(); position++) {
      State state =
          find(id.process(array.indexAt(position))).map(JobHistory::stateOf).orElse(State.UNKNOWN);
      tasks.computeIfAbsent(state, key -> new TaskRangeSet()).add(position);
    }
    return tasks;
  }

  /** Reads all states but the most common one, which the remaining tasks must have. */
  private Map<State, TaskRangeSet> indexedTasksByState(
      JobId job, ArraySpec array, Map<String, Long> counts) {
    Map<State, TaskRangeSet> tasks = new EnumMap<>(State.class);
    TaskRangeSet remaining = TaskRangeSet.all(array.size());
    for (String state :
        counts.keySet().stream().sorted(Comparator.comparing(counts::get)).toList()) {
      if (remaining.size() == counts.get(state)) {
        tasks.put(State.of(state), remaining);
        return tasks;
      }
      TaskRangeSet positions = new TaskRangeSet();
      store
          .index()
          .visitTasks(job.number(), state, index -> positions.add(array.positionOf(index)));
      if (!positions.isEmpty()) {
        tasks.put(State.of(state), positions);
      }
      remaining = remaining.minus(positions);
    }
    tasks.put(State.UNKNOWN, remaining); // These tasks have been pruned.
    return tasks;
  }

  private static ArraySpec arrayOf(JobView job) {
    return job.array() == null ? null : ArraySpec.parse(job.array());
  }

  static State stateOf(JobView view) {
    return State.of(view.state());
  }
}
