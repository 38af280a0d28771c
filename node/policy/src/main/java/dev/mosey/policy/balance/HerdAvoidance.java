package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Limits this node's migrations when other nodes compete for the same free capacity. Nodes decide
 * independently from nearly identical load tables, so ten busy nodes would otherwise all send tasks
 * to the one idle node.
 *
 * @param count the number of other nodes that would send tasks to the best target
 * @param part the number of typical tasks that this node may send in this round. The targets'
 *     headroom below the average load is divided among the senders in proportion to their surplus.
 * @param level the average load of the cluster
 */
record HerdAvoidance(int count, double part, double level) {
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
    double wanted = best.load() + best.unit() * (1 + differential);
    List<NodeState> rivals =
        peers.stream()
            .filter(peer -> !peer.name().equals(best.name()) && peer.load() >= wanted)
            .toList();
    if (rivals.isEmpty()) {
      return NONE;
    }
    double work = self.load() / self.unit();
    double capacity = 1 / self.unit();
    for (NodeState peer : peers) {
      work += peer.load() / peer.unit();
      capacity += 1 / peer.unit();
    }
    double level = work / capacity;
    double room = 0;
    for (NodeState target : targets) {
      if (self.load() >= target.load() + target.unit() * (1 + differential)) {
        room += roomOf(target, level);
      }
    }
    double own = surplus(self, level);
    double all = own;
    for (NodeState rival : rivals) {
      all += surplus(rival, level);
    }
    // Migrations since the best target's last report are not visible yet, so divide the headroom
    // among the rounds since that report.
    double rounds = 1 + best.ageMillis() / (double) roundMillis;
    return new HerdAvoidance(rivals.size(), Math.min(own, room * own / all) / rounds, level);
  }

  private static double surplus(NodeState node, double level) {
    return Math.max(SURPLUS_MIN, (node.load() - level) / node.unit());
  }

  private static double roomOf(NodeState target, double level) {
    return Math.max(1, Math.floor((level - target.load()) / target.unit() + 1e-9));
  }

  /**
   * Returns the number of tasks that this node may send, rounded randomly to keep the total over
   * all senders unbiased.
   */
  int share(RandomGenerator random) {
    if (count == 0) {
      return Integer.MAX_VALUE;
    }
    int whole = (int) Math.min(part, Integer.MAX_VALUE / 2.0);
    return whole + (random.nextDouble() < part - whole ? 1 : 0);
  }

  /**
   * Picks a target that is less loaded than this node, or returns null if there are no competitors.
   * Draws two targets weighted by headroom and takes the less loaded one: randomness spreads the
   * competitors, and the comparison keeps the targets balanced.
   */
  NodeName draw(List<NodeState> targets, NodeState self, RandomGenerator random) {
    if (count == 0) {
      return null;
    }
    List<NodeState> under =
        targets.stream().filter(target -> target.load() + target.unit() <= self.load()).toList();
    NodeState one = drawOne(under, random);
    NodeState other = drawOne(under, random);
    if (one == null) {
      return null;
    }
    return one.load() + one.unit() <= other.load() + other.unit() ? one.name() : other.name();
  }

  private NodeState drawOne(List<NodeState> targets, RandomGenerator random) {
    double sum = 0;
    for (NodeState target : targets) {
      sum += roomOf(target, level);
    }
    double drawn = random.nextDouble() * sum;
    NodeState last = null;
    for (NodeState target : targets) {
      last = target;
      drawn -= roomOf(target, level);
      if (drawn <= 0) {
        break;
      }
    }
    return last;
  }
}
