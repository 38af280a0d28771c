package dev.mosey.policy.place;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;

/**
 * What starts whatever the load, by the host that it was given to within the last seconds, whether
 * it still runs there or not. Such programs come one by one and are often over before the next
 * comes: by load alone the home would get nearly all of them. Not for several threads.
 */
public final class RecentPlacements {
  private static final long LATE_MILLIS = 10_000;

  /** Oldest first; many may come in a second. */
  private final Deque<Start> starts = new ArrayDeque<>();

  private final Map<NodeName, Integer> counts = new HashMap<>();

  private record Start(NodeName host, int tasks, long atMillis) {}

  /** So many were given to that host. */
  public void add(NodeName host, int tasks, long nowMillis) {
    starts.addLast(new Start(host, tasks, nowMillis));
    counts.merge(host, tasks, Integer::sum);
  }

  /** How many each host was given; who got none is absent. */
  public Map<NodeName, Integer> counts(long nowMillis) {
    while (!starts.isEmpty() && nowMillis - starts.getFirst().atMillis() > LATE_MILLIS) {
      Start old = starts.removeFirst();
      counts.computeIfPresent(
          old.host(), (host, count) -> count > old.tasks() ? count - old.tasks() : null);
    }
    return Map.copyOf(counts);
  }
}
