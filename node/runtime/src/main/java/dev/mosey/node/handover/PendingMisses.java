package dev.mosey.node.handover;

import dev.mosey.node.files.daemon.Miss;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.id.ProcessId;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The paths that the tasks of one copy are waiting for. Tasks repeat their misses, so this state
 * needs no storage, and a miss expires once its task has gone. Times are monotonic. Thread-safe.
 */
final class PendingMisses {
  private static final long EXPIRY_MILLIS = 5_000;
  private static final long NOTICE_MILLIS = 3_000;
  private static final long RETRY_MILLIS = 60_000;
  private static final int COUNTED_JOBS_MAX = 10_000;

  /** The needs that one transfer fetches. */
  record Batch(String view, List<Need> needs, boolean prefetches) {}

  /** A path that a task waits for, and why the last attempt to fetch it has failed. */
  record Wait(String path, @Nullable String problem) {}

  private record Key(String view, Need need) {}

  private static final class Pending {
    final CompletableFuture<Void> end = new CompletableFuture<>();
    final Map<ProcessId, Long> askedMillis = new HashMap<>();
    final String path;

    /** True once a batch with this need has failed, which may have been the fault of the others. */
    boolean needsOwnBatch;

    @Nullable String problem;
    long retryMillis = Long.MIN_VALUE;

    Pending(String path) {
      this.path = path;
    }
  }

  private final Map<Key, Pending> byKey = new LinkedHashMap<>();
  private final Map<Long, Long> countByJob = new LinkedHashMap<>();
  private long noticeDueMillis = Long.MIN_VALUE;
  private boolean isFetching;

  /** Records a miss, and returns a future that completes when its path has arrived. */
  synchronized CompletableFuture<Void> add(String view, Miss miss, long nowMillis) {
    expire(nowMillis);
    Pending pending =
        byKey.computeIfAbsent(new Key(view, miss.need()), _ -> new Pending(miss.displayName()));
    if (pending.askedMillis.put(miss.task(), nowMillis) == null) {
      countByJob.merge(miss.task().job(), 1L, Long::sum);
      if (countByJob.size() > COUNTED_JOBS_MAX) {
        countByJob.remove(countByJob.keySet().iterator().next());
      }
    }
    return pending.end.copy();
  }

  /** Records that the task no longer waits, because it goes without the path. */
  synchronized void withdraw(String view, Miss miss) {
    Pending pending = byKey.get(new Key(view, miss.need()));
    if (pending != null) {
      pending.askedMillis.remove(miss.task());
    }
  }

  private void expire(long nowMillis) {
    for (Pending pending : byKey.values()) {
      pending.askedMillis.values().removeIf(millis -> nowMillis - millis > EXPIRY_MILLIS);
    }
    byKey
        .values()
        .removeIf(pending -> pending.askedMillis.isEmpty() && nowMillis >= pending.retryMillis);
  }

  synchronized boolean hasFailed(String view, Need need) {
    Pending pending = byKey.get(new Key(view, need));
    return pending != null && pending.problem != null;
  }

  /** Returns true if the origin should be asked for a transfer now. */
  synchronized boolean pollNotice(long nowMillis) {
    if (isFetching || nowMillis < noticeDueMillis || due(nowMillis).isEmpty()) {
      return false;
    }
    noticeDueMillis = nowMillis + NOTICE_MILLIS;
    return true;
  }

  private List<Map.Entry<Key, Pending>> due(long nowMillis) {
    expire(nowMillis);
    return byKey.entrySet().stream()
        .filter(entry -> nowMillis >= entry.getValue().retryMillis)
        .toList();
  }

  /** Starts a transfer, unless no need is due. {@link #end} must follow. */
  synchronized Optional<Batch> begin(long nowMillis) {
    List<Map.Entry<Key, Pending>> due = due(nowMillis);
    noticeDueMillis = nowMillis;
    if (due.isEmpty()) {
      return Optional.empty();
    }
    isFetching = true;
    Key first = due.getFirst().getKey();
    if (due.getFirst().getValue().needsOwnBatch) {
      return Optional.of(new Batch(first.view(), List.of(first.need()), /* prefetches= */ false));
    }
    List<Need> needs =
        due.stream()
            .filter(entry -> entry.getKey().view().equals(first.view()))
            .filter(entry -> !entry.getValue().needsOwnBatch)
            .map(entry -> entry.getKey().need())
            .toList();
    return Optional.of(new Batch(first.view(), needs, /* prefetches= */ true));
  }

  /** Ends a transfer. The problem is null if it has succeeded or was interrupted. */
  synchronized void end(Batch batch, boolean isDone, @Nullable String problem, long nowMillis) {
    isFetching = false;
    for (Need need : batch.needs()) {
      Key key = new Key(batch.view(), need);
      Pending pending = isDone ? byKey.remove(key) : byKey.get(key);
      if (pending == null) {
        continue;
      }
      if (isDone) {
        pending.end.completeAsync(() -> null);
      } else if (pending.needsOwnBatch) {
        pending.problem = problem;
        pending.retryMillis = nowMillis + (problem == null ? NOTICE_MILLIS : RETRY_MILLIS);
      } else {
        pending.needsOwnBatch = true;
      }
    }
  }

  /** Records that the origin refuses all transfers. */
  synchronized void onRefusal(String problem, long nowMillis) {
    for (Pending pending : byKey.values()) {
      pending.problem = problem;
      pending.retryMillis = nowMillis + RETRY_MILLIS;
    }
  }

  /** Returns what the task waits for, or any task of the array. */
  synchronized Optional<Wait> waitOf(ProcessId id, long nowMillis) {
    expire(nowMillis);
    return byKey.values().stream()
        .filter(pending ->
            pending.askedMillis.keySet().stream()
                .anyMatch(task -> id.isElement() ? task.equals(id) : task.job() == id.job()))
        .map(pending -> new Wait(pending.path, pending.problem))
        .findFirst();
  }

  synchronized long countOf(long job) {
    return countByJob.getOrDefault(job, 0L);
  }
}
