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
  private static final int SUSPECT_INTERVAL_MIN = 5;

  /**
   * With up to this many live peers, no peer is selected twice in a row, so that updates reach all
   * of them quickly.
   */
  private static final int NO_REPEAT_PEERS_MAX = 4;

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
   * @param lastRecipient the previous recipient, or null
   * @param livePeers the reachable peers
   * @param suspects the unreachable members
   */
  public NodeName nextRecipient(
      NodeName lastRecipient,
      List<NodeName> livePeers,
      List<NodeName> suspects,
      RandomGenerator random) {
    if (livePeers.isEmpty() && suspects.isEmpty()) {
      return null;
    }
    boolean includeSuspects =
        !suspects.isEmpty()
            && (livePeers.isEmpty()
                || random.nextInt(Math.max(SUSPECT_INTERVAL_MIN, livePeers.size())) == 0);
    if (!includeSuspects) {
      boolean skipLast =
          livePeers.size() > 1
              && livePeers.size() <= NO_REPEAT_PEERS_MAX
              && livePeers.contains(lastRecipient);
      int index = random.nextInt(skipLast ? livePeers.size() - 1 : livePeers.size());
      return livePeers.get(
          skipLast && index >= livePeers.indexOf(lastRecipient) ? index + 1 : index);
    }
    int index = random.nextInt(livePeers.size() + suspects.size());
    return index < livePeers.size() ? livePeers.get(index) : suspects.get(index - livePeers.size());
  }

  /** Returns the number of reports per message for the given cluster size, including this node. */
  public int windowSize(int nodeCount) {
    int idealSize = GossipFormulas.windowFor(averageAgeSteps, Math.max(1, nodeCount));
    return Math.clamp(idealSize, windowMin, windowMax);
  }

  /** Returns the reports to send: this node's report, then urgent reports, then the freshest. */
  public List<LoadReport> window(LoadTable table, NodeName self, int nodeCount, long nowMillis) {
    return windowOf(table, self, nowMillis, windowSize(nodeCount));
  }

  /** Returns the reports to send for a precomputed {@link #windowSize}. */
  public static List<LoadReport> windowOf(
      LoadTable table, NodeName self, long nowMillis, int sizeMax) {
    LoadReport localReport = table.get(self, nowMillis);
    List<LoadReport> window = new ArrayList<>(sizeMax);
    if (localReport != null) {
      window.add(localReport);
    }
    for (LoadReport report : table.window(sizeMax, nowMillis)) {
      if (window.size() < sizeMax && !report.host().node().equals(self)) {
        window.add(report);
      }
    }
    return window;
  }
}
