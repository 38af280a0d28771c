package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Limits this node's migrations when other nodes compete for the same free capacity. Nodes decide
 * independently from nearly identical load tables, so ten busy nodes would otherwise all send tasks
 * to the one idle node.
 *
 * @param competitorCount the number of other nodes that would send tasks to the best target
 * @param quota the number of typical tasks that this node may send in this round. The targets'
 *     headroom below the average load is divided among the senders in proportion to their surplus.
 * @param averageLoad the average load of the cluster
 */
record HerdAvoidance(int competitorCount, double quota, double averageLoad) {
  static final HerdAvoidance NONE = new HerdAvoidance(0, Double.MAX_VALUE, 0);

  /**
   * The surplus assumed for a sender whose load is below average. The value is positive because the
   * nodes above average may be unable to send tasks.
   */
  private static final double SURPLUS_MIN = 0.1;

  static HerdAvoidance of(
      NodeState self,
      List<NodeState> peers,
      List<NodeState> targets,
      double differential,
      long roundMillis) {
    if (targets.isEmpty()) {
      return NONE;
    }
    NodeState best = targets.getFirst();
    double senderLoadMin = best.load() + best.loadPerTask() * (1 + differential);
    List<NodeState> competitors =
        peers.stream()
            .filter(peer ->
                !peer.name().equals(best.name())
                    && (peer.load() >= senderLoadMin
                            && peer.slowdown() > best.slowdownAfterArrival()
                        || hasSlowTasks(peer, best, differential)))
            .toList();
    if (competitors.isEmpty() || hasCoresForAll(best, self, competitors)) {
      return NONE;
    }
    double work = self.load() / self.loadPerTask();
    double capacity = 1 / self.loadPerTask();
    for (NodeState peer : peers) {
      work += peer.load() / peer.loadPerTask();
      capacity += 1 / peer.loadPerTask();
    }
    double averageLoad = work / capacity;
    double totalHeadroom = 0;
    for (NodeState target : targets) {
      if (self.load() >= target.load() + target.loadPerTask() * (1 + differential)
          || hasSlowTasks(self, target, differential)) {
        totalHeadroom += headroom(target, averageLoad);
      }
    }
    double localSurplus = surplus(self, averageLoad, hasSlowTasks(self, best, differential));
    double totalSurplus = localSurplus;
    for (NodeState competitor : competitors) {
      totalSurplus +=
          surplus(competitor, averageLoad, hasSlowTasks(competitor, best, differential));
    }
    // Migrations since the best target's last report are not visible yet, so divide the headroom
    // among the rounds since that report.
    double rounds = 1 + best.ageMillis() / (double) roundMillis;
    return new HerdAvoidance(
        competitors.size(),
        Math.min(localSurplus, totalHeadroom * localSurplus / totalSurplus) / rounds,
        averageLoad);
  }

  /** True if the target is not overloaded even if every sender migrates all its tasks there. */
  private static boolean hasCoresForAll(
      NodeState target, NodeState self, List<NodeState> competitors) {
    long neededCores =
        usedCores(self) + competitors.stream().mapToLong(HerdAvoidance::usedCores).sum();
    return neededCores <= Math.min(target.freeSlots(), target.cores() - usedCores(target));
  }

  /** Converts the node's load to cores, counting at least one per task. */
  private static long usedCores(NodeState node) {
    return Math.max(node.running(), Math.round(node.load() / node.loadPerTask()));
  }

  /** True if the node's tasks would run faster on the target, even though each has a core. */
  private static boolean hasSlowTasks(NodeState node, NodeState target, double differential) {
    return node.running() > 0
        && BalanceRound.isFaster(
            1 / target.slowdownAfterArrival(), node.currentSpeed(), differential);
  }

  private static double surplus(NodeState node, double averageLoad, boolean hasSlowTasks) {
    return Math.max(
        hasSlowTasks ? 1 : SURPLUS_MIN, (node.load() - averageLoad) / node.loadPerTask());
  }

  private static double headroom(NodeState target, double averageLoad) {
    return Math.max(1, Math.floor((averageLoad - target.load()) / target.loadPerTask() + 1e-9));
  }

  /**
   * Returns the number of tasks that this node may send, rounded randomly to keep the total over
   * all senders unbiased.
   */
  int roundedQuota(RandomGenerator random) {
    if (competitorCount == 0) {
      return Integer.MAX_VALUE;
    }
    int floor = (int) Math.min(quota, Integer.MAX_VALUE / 2.0);
    return floor + (random.nextDouble() < quota - floor ? 1 : 0);
  }

  /**
   * Picks a target that is less loaded than this node, or returns null if there are no competitors.
   * Draws two targets weighted by headroom and takes the less loaded one: randomness spreads the
   * competitors, and the comparison keeps the targets balanced.
   */
  NodeName drawTarget(List<NodeState> targets, NodeState self, RandomGenerator random) {
    if (competitorCount == 0) {
      return null;
    }
    List<NodeState> lessLoadedTargets =
        targets.stream()
            .filter(target ->
                target.load() + target.loadPerTask() <= self.load()
                    || target.slowdownAfterArrival() < self.slowdown())
            .toList();
    NodeState first = drawByHeadroom(lessLoadedTargets, random);
    NodeState second = drawByHeadroom(lessLoadedTargets, random);
    if (first == null) {
      return null;
    }
    return BalanceRound.BEST_FIRST.compare(first, second) <= 0 ? first.name() : second.name();
  }

  private NodeState drawByHeadroom(List<NodeState> targets, RandomGenerator random) {
    double totalWeight = 0;
    for (NodeState target : targets) {
      totalWeight += headroom(target, averageLoad);
    }
    double remainingWeight = random.nextDouble() * totalWeight;
    NodeState last = null;
    for (NodeState target : targets) {
      last = target;
      remainingWeight -= headroom(target, averageLoad);
      if (remainingWeight <= 0) {
        break;
      }
    }
    return last;
  }
}
