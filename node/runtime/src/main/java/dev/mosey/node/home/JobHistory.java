package dev.mosey.node.home;

import dev.mosey.node.store.HistoryStore;
import dev.mosey.policy.home.BooksCommand.DependencyEnded;
import dev.mosey.policy.home.TaskRangeSet;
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
  private static final int ROWS_LOOKED_AT_MAX = 50_000;

  private static final int ROWS_AT_ONCE = 500;

  private static final HistoryTotals.Bounds SUMS =
      new HistoryTotals.Bounds(ROWS_LOOKED_AT_MAX, 32 * 1024);

  /** The prefix of cursors that point into the rows not yet written to the store. */
  private static final String UNWRITTEN = "+";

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
  public record Part(List<JobView> views, Optional<String> next) {}

  /** Returns a finished job or task. An array task is merged with the fields of its array. */
  public Optional<JobView> find(ProcessId id) {
    return find(id, Optional.empty(), job -> Optional.empty());
  }

  /**
   * Looks up a task that may not be in the store yet, or whose array may still be running.
   *
   * @param unwritten the task's unwritten row, if any, read before this call
   * @param live looks up a job in the job records
   */
  public Optional<JobView> find(
      ProcessId id, Optional<JobView> unwritten, Function<JobId, Optional<JobView>> live) {
    Optional<JobView> row = unwritten.or(() -> store.get(id).map(HistoryRow::viewOf));
    if (row.isEmpty() || !id.isElement()) {
      return row;
    }
    return live.apply(id.jobId())
        .or(() -> find(id.jobId().process(ProcessId.SINGLE)))
        .map(job -> JobViews.merge(row.get(), job));
  }

  boolean knows(ProcessId id) {
    return store.get(id).isPresent();
  }

  /**
   * Returns a page of the stored rows that match the query.
   *
   * @param after the cursor from the previous page, or null
   * @param live looks up partly finished arrays in the job records
   * @throws IllegalArgumentException if {@code after} is invalid
   */
  public Part list(
      HomeQuery query, String after, int limit, Function<JobId, Optional<JobView>> live) {
    List<JobView> found = new ArrayList<>();
    Map<JobId, Optional<JobView>> jobs = new HashMap<>();
    Optional<String> place = Optional.ofNullable(after);
    int looked = 0;
    while (looked < ROWS_LOOKED_AT_MAX) {
      int max = Math.min(ROWS_AT_ONCE, limit - found.size());
      HistoryStore.Page page = store.page(place, max);
      for (HistoryStore.Entry entry : page.entries()) {
        looked++;
        if (query.since() != null && entry.endedAtMillis() < query.since().toEpochMilli()) {
          return new Part(found, Optional.empty());
        }
        view(entry.process(), HistoryRow.viewOf(entry), query, jobs, live)
            .filter(query::wants)
            .ifPresent(found::add);
      }
      place = page.next();
      if (place.isEmpty() || found.size() >= limit) {
        break;
      }
    }
    return new Part(found, place);
  }

  /**
   * Returns a page that lists unwritten rows before stored ones, so that a task appears as soon as
   * its exit has been reported to clients.
   *
   * @param unwritten the rows not yet in the store, newest first, read before this call
   */
  public Part list(
      HomeQuery query,
      List<HistoryRow> unwritten,
      String after,
      int limit,
      Function<JobId, Optional<JobView>> live) {
    if (after != null && !after.startsWith(UNWRITTEN)) {
      return list(query, after, limit, live);
    }
    Map<String, JobView> found = new LinkedHashMap<>();
    Map<JobId, Optional<JobView>> jobs = new HashMap<>();
    int at = after == null ? 0 : number(after);
    for (; at < unwritten.size(); at++) {
      HistoryRow row = unwritten.get(at);
      boolean old = query.since() != null && row.endedAtMillis() < query.since().toEpochMilli();
      Optional<JobView> view =
          old
              ? Optional.empty()
              : view(row.id(), row.view(), query, jobs, live).filter(query::wants);
      if (view.isPresent() && found.size() == limit) {
        // New rows only shift this row to a higher index, so the next page may repeat rows but
        // skips none.
        return new Part(List.copyOf(found.values()), Optional.of(UNWRITTEN + at));
      }
      view.ifPresent(wanted -> found.put(wanted.id(), wanted));
    }
    int room = limit - found.size();
    if (room <= 0) {
      return new Part(List.copyOf(found.values()), Optional.of(UNWRITTEN + at));
    }
    Part written = list(query, null, room, live);
    written.views().forEach(view -> found.put(view.id(), view));
    return new Part(List.copyOf(found.values()), written.next());
  }

  private static int number(String after) {
    try {
      return Integer.parseUnsignedInt(after.substring(UNWRITTEN.length()));
    } catch (NumberFormatException malformed) {
      throw new IllegalArgumentException("invalid history cursor '" + after + "'", malformed);
    }
  }

  /**
   * Aggregates matching jobs with {@link HistoryTotals#part}, limiting the result to what fits in
   * one message between nodes.
   */
  public HistoryTotals.Part sums(
      HomeQuery query, List<String> keys, List<HistoryRow> unwritten, long afterJob) {
    return new HistoryTotals(store, home, SUMS).part(query, keys, unwritten, afterJob);
  }

  private Optional<JobView> view(
      ProcessId process,
      JobView row,
      HomeQuery query,
      Map<JobId, Optional<JobView>> jobs,
      Function<JobId, Optional<JobView>> live) {
    if (!process.isElement()) {
      boolean wanted = row.array() == null || !query.elements();
      return wanted ? Optional.of(row) : Optional.empty();
    }
    if (!query.elements()) {
      return Optional.empty();
    }
    return jobs.computeIfAbsent(
            process.jobId(), id -> live.apply(id).or(() -> find(id.process(ProcessId.SINGLE))))
        .map(job -> JobViews.merge(row, job));
  }

  /**
   * Returns the outcome of a job that has left the job records. Both task lists are empty if the
   * job is unknown.
   */
  public DependencyEnded dependency(JobId job) {
    Optional<JobView> row = find(job.process(ProcessId.SINGLE));
    if (row.isEmpty()) {
      return new DependencyEnded(job, null, List.of(), List.of());
    }
    TaskRangeSet good = new TaskRangeSet();
    TaskRangeSet bad = new TaskRangeSet();
    tasks(row.get())
        .forEach((state, runs) -> runs.runs().forEach((state == State.DONE ? good : bad)::add));
    return new DependencyEnded(job, arrayOf(row.get()), good.runs(), bad.runs());
  }

  /** Returns the tasks of a finished job, grouped by state. */
  public Map<State, TaskRangeSet> tasks(JobView job) {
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
      tasks.computeIfAbsent(state, first -> new TaskRangeSet()).add(position);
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
