package dev.mosey.policy.balance;

import dev.mosey.protocol.id.NodeName;
import java.util.Collection;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;

/**
 * Schedules link measurements, oldest first. Links are measured one at a time and spread over the
 * refresh period to keep the overhead constant. Pure.
 */
public final class LinkRefresh {
  private LinkRefresh() {}

  /**
   * Returns the peer with the oldest measurement, if that measurement is due for a refresh.
   *
   * @param measuredAtMillis the time of the last measurement by node; absent if never measured
   * @param peers the other reachable members
   * @param periodMillis the refresh period; 0 disables refreshing
   */
  public static Optional<NodeName> nextDue(
      Map<NodeName, Long> measuredAtMillis,
      Collection<NodeName> peers,
      long nowMillis,
      long periodMillis) {
    if (periodMillis <= 0) {
      return Optional.empty();
    }
    return peers.stream()
        .filter(node -> {
          Long lastMillis = measuredAtMillis.get(node);
          return lastMillis == null || nowMillis - lastMillis >= periodMillis;
        })
        .min(
            Comparator.<NodeName>comparingLong(
                    node -> measuredAtMillis.getOrDefault(node, Long.MIN_VALUE))
                .thenComparing(Comparator.naturalOrder()));
  }

  /**
   * Returns a polling interval that is short enough to measure all links within the period.
   *
   * @param peerCount the number of peers
   * @param minMillis the minimum interval
   */
  public static long pollIntervalMillis(int peerCount, long periodMillis, long minMillis) {
    return Math.max(minMillis, periodMillis / (2L * Math.max(1, peerCount)));
  }
}
