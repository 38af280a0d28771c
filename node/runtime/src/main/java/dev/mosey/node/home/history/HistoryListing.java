package dev.mosey.node.home.history;

import dev.mosey.node.store.table.HistoryIndex;
import dev.mosey.node.store.table.HistoryKey;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.store.table.HistoryWindow;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads one page of finished jobs or tasks, newest first. Rows that are not yet in the store are
 * merged in, so that a task appears as soon as its exit has been reported to clients.
 */
final class HistoryListing {
  /** Bounds the work for one page while the indexes are being built. */
  private static final int SCANNED_ROWS_MAX = 50_000;

  private static final int WINDOW_MAX = 1000;

  private final HistoryStore store;
  private final NodeName home;
  private final HomeQuery query;
  private final Map<ProcessId, HistoryRow> unprojected = new HashMap<>();

  /** The arrays whose current row is not in the store, by job. */
  private final Map<Long, JobView> unstoredArrays = new HashMap<>();

  private final Map<Long, Optional<JobView>> storedArrays = new HashMap<>();

  HistoryListing(
      HistoryStore store,
      NodeName home,
      HomeQuery query,
      List<HistoryRow> unprojectedRows,
      List<JobView> activeArrays) {
    this.store = store;
    this.home = home;
    this.query = query;
    activeArrays.forEach(array -> unstoredArrays.put(JobId.parse(array.id()).number(), array));
    for (HistoryRow row : unprojectedRows) {
      if (query.expandArrays() || !row.id().isElement()) {
        unprojected.putIfAbsent(row.id(), row);
      }
      if (row.view().array() != null) {
        unstoredArrays.putIfAbsent(row.id().job(), row.view());
      }
    }
  }

  JobHistory.HistoryPage read() {
    HistoryKey from = query.since() == null ? HistoryKey.at(0) : keyAt(query.since());
    HistoryKey before = upperBound();
    JobRows matches = new JobRows(query.limit());
    for (int scanned = 0; scanned < SCANNED_ROWS_MAX; ) {
      HistoryWindow window =
          new HistoryWindow(
              from, before, Math.min(WINDOW_MAX, Math.max(query.limit() + 1, scanned)));
      collect(window);
      for (HistoryKey key : window.newestFirst()) {
        if (matches.isFull()) {
          return new JobHistory.HistoryPage(matches.items(), Optional.of(before.toString()));
        }
        viewAt(key).filter(query::matches).ifPresent(matches::add);
        before = key;
        scanned++;
      }
      if (!window.isFull()) {
        return new JobHistory.HistoryPage(matches.items(), Optional.empty());
      }
    }
    return new JobHistory.HistoryPage(matches.items(), Optional.of(before.toString()));
  }

  private HistoryKey upperBound() {
    HistoryKey until = keyAt(query.until() == null ? Instant.MAX : query.until());
    HistoryKey cursor = query.cursor() == null ? until : HistoryKey.parse(query.cursor());
    return cursor.compareTo(until) < 0 ? cursor : until;
  }

  private static HistoryKey keyAt(Instant time) {
    if (time.isAfter(Instant.ofEpochMilli(Long.MAX_VALUE))) {
      return HistoryKey.at(Long.MAX_VALUE);
    }
    return HistoryKey.at(time.isBefore(Instant.EPOCH) ? 0 : time.toEpochMilli());
  }

  private void collect(HistoryWindow window) {
    boolean listsEveryRow =
        query.expandArrays()
            && query.states().isEmpty()
            && query.user() == null
            && query.name() == null;
    if (listsEveryRow || !store.isIndexed()) {
      store.collect(window);
    } else {
      for (State state : State.values()) {
        if (state.isEnd() && includes(state)) {
          collect(state.word(), window);
        }
      }
    }
    for (HistoryRow row : unprojected.values()) {
      JobView job = unstoredArrays.getOrDefault(row.id().job(), row.view());
      if (query.matchesUserAndName(job.user(), job.name())
          && includes(JobHistory.stateOf(row.view()))) {
        window.offer(HistoryKey.of(row.endedAtMillis(), row.id()));
      }
    }
  }

  private void collect(String state, HistoryWindow window) {
    HistoryIndex.Filter filter = new HistoryIndex.Filter(state, query.user(), query.name());
    store.index().collectJobs(filter, window);
    if (query.expandArrays()) {
      unstoredArrays.forEach((job, array) -> {
        if (query.matchesUserAndName(array.user(), array.name())
            && array.tasks().containsKey(state)) {
          store.index().collectTasks(job, state, window);
        }
      });
      store.index().collectTasks(filter, window);
    }
  }

  private boolean includes(State state) {
    return query.states().isEmpty() || query.states().contains(state);
  }

  private Optional<JobView> viewAt(HistoryKey key) {
    ProcessId id = new ProcessId(home, key.job(), key.task());
    if (!id.isElement()) {
      return rowAt(id, key).filter(job -> job.array() == null || !query.expandArrays());
    }
    if (!query.expandArrays()) {
      return Optional.empty();
    }
    return arrayOf(id).flatMap(array -> rowAt(id, key).map(task -> JobViews.merge(task, array)));
  }

  /** Returns empty if the row has been pruned, or replaced by that of a later attempt. */
  private Optional<JobView> rowAt(ProcessId id, HistoryKey key) {
    HistoryRow pending = unprojected.get(id);
    if (pending != null && pending.endedAtMillis() != key.endedAtMillis()) {
      return Optional.empty();
    }
    // The stored row also has the outcome of copying the output.
    return store
        .get(id)
        .filter(entry -> entry.key().equals(key))
        .map(HistoryRow::viewOf)
        .or(() -> Optional.ofNullable(pending).map(HistoryRow::view));
  }

  private Optional<JobView> arrayOf(ProcessId task) {
    if (unstoredArrays.containsKey(task.job())) {
      return Optional.of(unstoredArrays.get(task.job()));
    }
    return storedArrays.computeIfAbsent(
        task.job(),
        job -> store.get(task.jobId().process(ProcessId.SINGLE)).map(HistoryRow::viewOf));
  }
}
