package dev.mosey.node.load;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;

/**
 * An immutable snapshot of the load table.
 *
 * @param own this node's report as sent to peers
 * @param belief this node's report with its internal load, which drives outgoing migrations
 * @param others the other reachable members, with report ages as of the snapshot
 * @param use the fair-share usage at all homes
 * @param atMillis the time of the snapshot on the boot clock
 */
public record LoadSnapshot(
    LoadReport own, LoadReport belief, List<Known> others, ClusterUsage use, long atMillis) {
  public LoadSnapshot {
    others = List.copyOf(others);
  }

  /**
   * The load of another node.
   *
   * @param report the node's latest report
   * @param forMillis how long the node has been known in its current session
   */
  public record Known(LoadReport report, long forMillis) {}
}
