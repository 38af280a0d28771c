package dev.mosey.policy.schedule;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;

/**
 * An immutable snapshot of the load table.
 *
 * @param exportedReport this node's report as sent to peers
 * @param internalReport this node's report with its internal load, which drives outgoing migrations
 * @param peers the other reachable members, with report ages as of the snapshot
 * @param usage the fair-share usage at all homes
 * @param atMillis the time of the snapshot on the boot clock
 */
public record LoadSnapshot(
    LoadReport exportedReport,
    LoadReport internalReport,
    List<Peer> peers,
    ClusterUsage usage,
    long atMillis) {
  public LoadSnapshot {
    peers = List.copyOf(peers);
  }

  /**
   * The load of another node.
   *
   * @param report the node's latest report
   * @param knownMillis how long the node has been known in its current session
   */
  public record Peer(LoadReport report, long knownMillis) {}
}
