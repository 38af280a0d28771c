package dev.mosey.policy.balance;

import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Keeps large nodes available for wide jobs. A small task that migrates to a large node for its
 * faster cores gains little, but can delay every wide job there until the task finishes.
 *
 * @param seenAtMillisByCores when any node last had so many reserved cores per task
 */
record WideJobGuard(SortedMap<Integer, Long> seenAtMillisByCores) {
  /** A guard that has seen no tasks, and allows every migration. */
  static final WideJobGuard NONE = new WideJobGuard(Collections.emptySortedMap());

  /** How long after a wide job another one is expected. */
  private static final long RETENTION_MILLIS = 3_600_000;

  /** A fully reserved node can measure slightly more than one runnable process per core. */
  private static final double OVERLOAD_MIN = 1.25;

  /** Returns a copy updated with the current state of all nodes. */
  WideJobGuard withSample(Collection<NodeState> nodes, long nowMillis) {
    SortedMap<Integer, Long> sizes = new TreeMap<>(seenAtMillisByCores);
    sizes.values().removeIf(seenAtMillis -> nowMillis - seenAtMillis > RETENTION_MILLIS);
    for (NodeState node : nodes) {
      if (node.open() && node.reservedCoresPerTask() > 1) {
        sizes.put((int) Math.ceil(node.reservedCoresPerTask()), nowMillis);
      }
    }
    return new WideJobGuard(sizes);
  }

  /**
   * True if the task would free cores that some wide jobs cannot use, and reserve cores that they
   * can. Tasks may always leave an overloaded node.
   */
  boolean forbids(NodeState source, Resources request, NodeState target) {
    SortedMap<Integer, Long> tooWide = seenAtMillisByCores.tailMap((int) source.offeredCores() + 1);
    return request.cores() > 0
        && !tooWide.isEmpty()
        && tooWide.firstKey() <= target.offeredCores()
        && source.load() * source.speed() < OVERLOAD_MIN;
  }
}
