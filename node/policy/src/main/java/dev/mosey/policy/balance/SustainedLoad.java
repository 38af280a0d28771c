package dev.mosey.policy.balance;

import java.util.Collection;

/**
 * How much of what is busy now has been busy for a while. Who comes to a busy node slows the others
 * there only until one of them ends, unless another comes in its place. Whether one will, nobody
 * knows; but load that has lasted goes on, and a burst into idle nodes ends by itself. Pure and
 * immutable.
 *
 * @param usual decayed mean of the part of all computing power that was in use
 * @param present that part now
 * @param atMillis when it was seen last
 */
record SustainedLoad(double usual, double present, long atMillis) {
  /** Nothing was seen: what there is counts as lasting. */
  static final SustainedLoad UNKNOWN = new SustainedLoad(0, 0, Long.MIN_VALUE);

  /**
   * Found with {@code mosim}: with less a burst into many unequal nodes is spread too far, with
   * more load that goes on is spread too little at its beginning.
   */
  private static final double DECAY_MILLIS = 30_000;

  /** These are all nodes now; times never go back. */
  SustainedLoad seen(Collection<NodeState> nodes, long nowMillis) {
    double all = 0;
    double busy = 0;
    for (NodeState node : nodes) {
      double power = node.cores() * node.speed();
      all += power;
      busy += Math.min(1, node.presentLoad() * node.speed()) * power;
    }
    if (all == 0) {
      return this; // nobody is known yet
    }
    double now = busy / all;
    if (atMillis == UNKNOWN.atMillis) {
      return new SustainedLoad(now, now, nowMillis);
    }
    double newest = 1 - Math.exp(-(nowMillis - atMillis) / DECAY_MILLIS);
    return new SustainedLoad(usual + newest * (now - usual), now, nowMillis);
  }

  /**
   * Of those who end where it is busy, the part in whose place another comes: all of them when the
   * load has lasted, half of them when all of it has just begun and nobody can tell.
   */
  double replaced() {
    return present <= usual ? 1 : (1 + usual / present) / 2;
  }
}
