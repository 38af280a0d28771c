package dev.mosey.node.home.history;

import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.message.BooksCommand.DependencyEnded;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** Queries the finished jobs of this home. Thread-safe. The methods block on store reads. */
public final class JobHistory {
  /** The maximum number of rows scanned for one page, however few of them match. */
  private static final int SCANNED_ROWS_MAX = 50_000;

  private static final int ROWS_PER_READ = 500;

  private static final HistoryTotals.Limits TOTALS_LIMITS =
      new HistoryTotals.Limits(SCANNED_ROWS_MAX, 32 * 1024);

  /** The prefix of cursors that point into the rows not yet written to the store. */
  private static final String UNPROJECTED_CURSOR_PREFIX = "+";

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
   * Returns a page of the stored rows that match the query.
   *
   * @param cursor the cursor from the previous page, or null
   * @param liveJobs looks up partly finished arrays in the job records
   * @throws IllegalArgumentException if {@code cursor} is invalid
   */
  public HistoryPage list(
      HomeQuery query, String cursor, int limit, Function<JobId, Optional<JobView>> liveJobs) {
    List<JobView> matches = new ArrayList<>();
    Map<JobId, Optional<JobView>> jobCache = new HashMap<>();
    Optional<String> nextCursor = Optional.ofNullable(cursor);
    int scannedRows = 0;
    while (scannedRows < SCANNED_ROWS_MAX) {
      int max = Math.min(ROWS_PER_READ, limit - matches.size());
      HistoryStore.Page page = store.page(nextCursor, max);
      for (HistoryStore.Entry entry : page.entries()) {
        scannedRows++;
        if (query.since() != null && entry.endedAtMillis() < query.since().toEpochMilli()) {
          return new HistoryPage(matches, Optional.empty());
        }
        viewForListing(entry.processId(), HistoryRow.viewOf(entry), query, jobCache, liveJobs)
            .filter(query::matches)
            .ifPresent(matches::add);
      }
      nextCursor = page.next();
      if (nextCursor.isEmpty() || matches.size() >= limit) {
        break;
      }
    }
    return new HistoryPage(matches, nextCursor);
  }

  /**
   * Returns a page that lists unwritten rows before stored ones, so that a task appears as soon as
   * its exit has been reported to clients.
   *
   * @param unprojectedRows the rows not yet in the store, newest first, read before this call
   */
  public HistoryPage list(
      HomeQuery query,
      List<HistoryRow> unprojectedRows,
      String cursor,
      int limit,
      Function<JobId, Optional<JobView>> liveJobs) {
    if (cursor != null && !cursor.startsWith(UNPROJECTED_CURSOR_PREFIX)) {
      return list(query, cursor, limit, liveJobs);
    }
    Map<String, JobView> matches = new LinkedHashMap<>();
    Map<JobId, Optional<JobView>> jobCache = new HashMap<>();
    int index = cursor == null ? 0 : parseCursorIndex(cursor);
    for (; index < unprojectedRows.size(); index++) {
      HistoryRow row = unprojectedRows.get(index);
      boolean isTooOld =
          query.since() != null && row.endedAtMillis() < query.since().toEpochMilli();
      Optional<JobView> view =
          isTooOld
              ? Optional.empty()
              : viewForListing(row.id(), row.view(), query, jobCache, liveJobs)
                  .filter(query::matches);
      if (view.isPresent() && matches.size() == limit) {
        // New rows only shift this row to a higher index, so the next page may repeat rows but
        // skips none.
        return new HistoryPage(
            List.copyOf(matches.values()), Optional.of(UNPROJECTED_CURSOR_PREFIX + index));
      }
      view.ifPresent(match -> matches.put(match.id(), match));
    }
    int remaining = limit - matches.size();
    if (remaining <= 0) {
      return new HistoryPage(
          List.copyOf(matches.values()), Optional.of(UNPROJECTED_CURSOR_PREFIX + index));
    }
    HistoryPage storedPage = list(query, /* cursor= */ null, remaining, liveJobs);
    storedPage.views().forEach(view -> matches.put(view.id(), view));
    return new HistoryPage(List.copyOf(matches.values()), storedPage.next());
  }

  private static int parseCursorIndex(String cursor) {
    try {
      return Integer.parseUnsignedInt(cursor.substring(UNPROJECTED_CURSOR_PREFIX.length()));
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException("invalid history cursor '" + cursor + "'", e);
    }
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

  private Optional<JobView> viewForListing(
      ProcessId processId,
      JobView row,
      HomeQuery query,
      Map<JobId, Optional<JobView>> jobCache,
      Function<JobId, Optional<JobView>> liveJobs) {
    if (!processId.isElement()) {
      boolean isListed = row.array() == null || !query.expandArrays();
      return isListed ? Optional.of(row) : Optional.empty();
    }
    if (!query.expandArrays()) {
      return Optional.empty();
    }
    return jobCache
        .computeIfAbsent(
            processId.jobId(),
            id -> liveJobs.apply(id).or(() -> find(id.process(ProcessId.SINGLE))))
        .map(job -> JobViews.merge(row, job));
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
        .forEach(
            (state, ranges) ->
                ranges.ranges().forEach((state == State.DONE ? succeededTasks : failedTasks)::add));
    return new DependencyEnded(
        job, arrayOf(row.get()), succeededTasks.ranges(), failedTasks.ranges());
  }

  /** Returns the tasks of a finished job, grouped by state. */
  public Map<State, TaskRangeSet> tasksByState(JobView job) {
    Map<State, TaskRangeSet> tasks = new EnumMap<>(State.class);
    ArraySpec array = arrayOf(job);
    if (array == null || State.DONE == stateOf(job)) {
      tasks.put(stateOf(job), TaskRangeSet.all(array == null ? 1 : array.size()));
      return tasks;
    }
    JobId id = JobId.parse(job.id());
    for (int position = 0; position < array.size(); position++) {
      State state =
          find(id.process(array.indexAt(position))).map(JobHistory::stateOf).orElse(State.UNKNOWN);
      tasks.computeIfAbsent(state, key -> new TaskRangeSet()).add(position);
    }
    return tasks;
  }

  private static ArraySpec arrayOf(JobView job) {
    return job.array() == null ? null : ArraySpec.parse(job.array());
  }

  static State stateOf(JobView view) {
    return State.of(view.state());
  }
}
