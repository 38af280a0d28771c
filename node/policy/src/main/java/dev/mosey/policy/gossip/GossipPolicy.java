package dev.mosey.policy.gossip;

import dev.mosey.policy.load.LoadTable;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Selects the recipient and contents of gossip messages: randomized push, one message per step.
 *
 * @param averageAgeSteps the target average age of reports, in steps; determines the window size
 *     together with the cluster size
 * @param windowMin the minimum number of reports per message if enough are known, at least 1
 * @param windowMax the maximum number of reports per message, which bounds the message size
 */
public record GossipPolicy(double averageAgeSteps, int windowMin, int windowMax) {
  /** Even in a small cluster, suspects are considered only once in this many steps on average. */
  private static final int SUSPECT_SHARE_MIN = 5;

  /**
   * With up to this many live peers, no peer is selected twice in a row, so that updates reach all
   * of them quickly.
   */
  private static final int FEW = 4;

  /** Checks the ranges. */
  public GossipPolicy {
    if (!(averageAgeSteps > 0) || windowMin < 1 || windowMax < windowMin) {
      throw new IllegalArgumentException(
          "gossip needs an average age > 0 and 1 <= window min <= max, was "
              + averageAgeSteps
              + ", "
              + windowMin
              + ", "
              + windowMax);
    }
  }

  /**
   * Returns the recipient for this step, or null if there are no peers. Selects uniformly among the
   * N live peers, and includes suspects in one of N steps. Suspects thus cost the whole cluster
   * about one message per step, and are rediscovered when they return.
   *
   * @param last the previous recipient, or null
   * @param alive the reachable peers
   * @param suspects the unreachable members
   */
  public NodeName next(
      NodeName last, List<NodeName> alive, List<NodeName> suspects, RandomGenerator random) {
    if (alive.isEmpty() && suspects.isEmpty()) {
      return null;
    }
    boolean any =
        !suspects.isEmpty()
            && (alive.isEmpty() || random.nextInt(Math.max(SUSPECT_SHARE_MIN, alive.size())) == 0);
    if (!any) {
      boolean skip = alive.size() > 1 && alive.size() <= FEW && alive.contains(last);
      int drawn = random.nextInt(skip ? alive.size() - 1 : alive.size());
      return alive.get(skip && drawn >= alive.indexOf(last) ? drawn + 1 : drawn);
    }
    int drawn = random.nextInt(alive.size() + suspects.size());
    return drawn < alive.size() ? alive.get(drawn) : suspects.get(drawn - alive.size());
  }

  /** Returns the number of reports per message for the given cluster size, including this node. */
  public int windowSize(int nodes) {
    int wanted = GossipFormulas.windowFor(averageAgeSteps, Math.max(1, nodes));
    return Math.clamp(wanted, windowMin, windowMax);
  }

  /** Returns the reports to send: this node's report, then urgent reports, then the freshest. */
  public List<LoadReport> window(LoadTable table, NodeName self, int nodes, long nowMillis) {
    return windowOf(table, self, nowMillis, windowSize(nodes));
  }

  /** Returns the reports to send for a precomputed {@link #windowSize}. */
  public static List<LoadReport> windowOf(
      LoadTable table, NodeName self, long nowMillis, int most) {
    LoadReport own = table.get(self, nowMillis);
    List<LoadReport> window = new ArrayList<>(most);
    if (own != null) {
      window.add(own);
    }
    for (LoadReport report : table.window(most, nowMillis)) {
      if (window.size() < most && !report.host().node().equals(self)) {
        window.add(report);
      }
    }
    return window;
  }
}
