package dev.mosey.policy.balance;

import java.util.Collection;

/**
 * Estimates how much of the cluster's current load is sustained. A new task slows down the tasks on
 * a busy node only until one of them finishes, unless another task replaces it. Sustained load is
 * assumed to continue, whereas a burst on idle nodes drains by itself. Pure and immutable.
 *
 * @param averageUtilization the moving average of the cluster's CPU utilization, as a fraction
 * @param currentUtilization the current utilization
 * @param atMillis the time of the last sample
 */
record SustainedLoad(double averageUtilization, double currentUtilization, long atMillis) {
  /** The state before the first sample, in which all load counts as sustained. */
  static final SustainedLoad UNKNOWN = new SustainedLoad(0, 0, Long.MIN_VALUE);

  /**
   * Tuned with {@code mosim}. A smaller value spreads a burst too widely over heterogeneous nodes;
   * a larger one spreads sustained load too little at first.
   */
  private static final double DECAY_MILLIS = 30_000;

  /** Returns a copy updated with the current state of all nodes. Timestamps must not decrease. */
  SustainedLoad withSample(Collection<NodeState> nodes, long nowMillis) {
    double totalCapacity = 0;
    double usedCapacity = 0;
    for (NodeState node : nodes) {
      double capacity = node.cores() * node.speed();
      totalCapacity += capacity;
      usedCapacity += Math.min(1, node.instantLoad() * node.speed()) * capacity;
    }
    if (totalCapacity == 0) {
      return this; // No node is known yet.
    }
    double utilization = usedCapacity / totalCapacity;
    if (atMillis == UNKNOWN.atMillis) {
      return new SustainedLoad(utilization, utilization, nowMillis);
    }
    double weight = 1 - Math.exp(-(nowMillis - atMillis) / DECAY_MILLIS);
    return new SustainedLoad(
        averageUtilization + weight * (utilization - averageUtilization), utilization, nowMillis);
  }

  /**
   * Returns the fraction of finishing tasks that are expected to be replaced: 1 under sustained
   * load, and 0.5 if all load has only just appeared.
   */
  double replacementRate() {
    return currentUtilization <= averageUtilization
        ? 1
        : (1 + averageUtilization / currentUtilization) / 2;
  }
}
