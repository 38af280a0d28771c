package dev.mosey.policy.balance;

import dev.mosey.protocol.job.Resources;
import java.util.Collection;

/**
 * Keeps large nodes available for wide jobs. A small task that migrates to a large node for its
 * faster cores gains little, but can delay every wide job there until the task finishes.
 *
 * @param widestCores the most cores per task that were recently reserved on any node
 * @param seenAtMillis when tasks of that size last ran
 */
record WideJobGuard(double widestCores, long seenAtMillis) {
  /** A guard that has seen no tasks, and allows every migration. */
  static final WideJobGuard NONE = new WideJobGuard(0, 0);

  /** How long after a wide job another one is expected. */
  private static final long RETENTION_MILLIS = 3_600_000;

  /** A fully reserved node can measure slightly more than one runnable process per core. */
  private static final double OVERLOAD_MIN = 1.25;

  /** Returns a copy updated with the current state of all nodes. */
  WideJobGuard withSample(Collection<NodeState> nodes, long nowMillis) {
    double cores =
        nodes.stream()
            .filter(NodeState::open)
            .mapToDouble(NodeState::reservedCoresPerTask)
            .max()
            .orElse(0);
    return cores >= widestCores || nowMillis - seenAtMillis > RETENTION_MILLIS
        ? new WideJobGuard(cores, nowMillis)
        : this;
  }

  /**
   * True if the task would free cores that the wide jobs cannot use, and reserve cores that they
   * can. Tasks may always leave an overloaded node.
   */
  boolean forbids(NodeState source, Resources request, NodeState target) {
    return request.cores() > 0
        && source.offeredCores() < widestCores
        && widestCores <= target.offeredCores()
        && source.load() * source.speed() < OVERLOAD_MIN;
  }
}
