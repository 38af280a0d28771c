package dev.mosey.policy.place;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;

/**
 * Counts the immediate placements of the last seconds per host, including tasks that have finished.
 * Immediate tasks arrive one at a time and often finish before the next arrives, so by load alone
 * the home would get nearly all of them. Not thread-safe.
 */
public final class RecentPlacements {
  private static final long WINDOW_MILLIS = 10_000;

  /** Ordered oldest first for cheap expiry, because many may arrive per second. */
  private final Deque<Start> starts = new ArrayDeque<>();

  private final Map<NodeName, Integer> counts = new HashMap<>();

  private record Start(NodeName host, int taskCount, long atMillis) {}

  /** Records tasks placed on a host. */
  public void add(NodeName host, int taskCount, long nowMillis) {
    starts.addLast(new Start(host, taskCount, nowMillis));
    counts.merge(host, taskCount, Integer::sum);
  }

  /** Returns the number of recent placements by host, omitting hosts that have none. */
  public Map<NodeName, Integer> counts(long nowMillis) {
    while (!starts.isEmpty() && nowMillis - starts.getFirst().atMillis() > WINDOW_MILLIS) {
      Start expired = starts.removeFirst();
      counts.computeIfPresent(
          expired.host(),
          (host, count) -> count > expired.taskCount() ? count - expired.taskCount() : null);
    }
    return Map.copyOf(counts);
  }
}
