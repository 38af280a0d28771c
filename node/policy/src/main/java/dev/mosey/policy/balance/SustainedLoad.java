package dev.mosey.policy.balance;

import java.util.Collection;

/**
 * Estimates how much of the cluster's current load is sustained. A new task slows down the tasks on
 * a busy node only until one of them finishes, unless another task replaces it. Sustained load is
 * assumed to continue, whereas a burst on idle nodes drains by itself. Pure and immutable.
 *
 * @param usual the moving average of the cluster's CPU utilization, as a fraction
 * @param present the current utilization
 * @param atMillis the time of the last sample
 */
record SustainedLoad(double usual, double present, long atMillis) {
  /** The state before the first sample, in which all load counts as sustained. */
  static final SustainedLoad UNKNOWN = new SustainedLoad(0, 0, Long.MIN_VALUE);

  /**
   * Tuned with {@code mosim}. A smaller value spreads a burst too widely over heterogeneous nodes;
   * a larger one spreads sustained load too little at first.
   */
  private static final double DECAY_MILLIS = 30_000;

  /** Returns a copy updated with the current state of all nodes. Timestamps must not decrease. */
  SustainedLoad seen(Collection<NodeState> nodes, long nowMillis) {
    double all = 0;
    double busy = 0;
    for (NodeState node : nodes) {
      double power = node.cores() * node.speed();
      all += power;
      busy += Math.min(1, node.presentLoad() * node.speed()) * power;
    }
    if (all == 0) {
      return this; // No node is known yet.
    }
    double now = busy / all;
    if (atMillis == UNKNOWN.atMillis) {
      return new SustainedLoad(now, now, nowMillis);
    }
    double newest = 1 - Math.exp(-(nowMillis - atMillis) / DECAY_MILLIS);
    return new SustainedLoad(usual + newest * (now - usual), now, nowMillis);
  }

  /**
   * Returns the fraction of finishing tasks that are expected to be replaced: 1 under sustained
   * load, and 0.5 if all load has only just appeared.
   */
  double replaced() {
    return present <= usual ? 1 : (1 + usual / present) / 2;
  }
}
