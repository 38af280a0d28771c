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
   * @param measuredMillis the time of the last measurement by node; absent if never measured
   * @param others the other reachable members
   * @param everyMillis the refresh period; 0 disables refreshing
   */
  public static Optional<NodeName> due(
      Map<NodeName, Long> measuredMillis,
      Collection<NodeName> others,
      long nowMillis,
      long everyMillis) {
    if (everyMillis <= 0) {
      return Optional.empty();
    }
    return others.stream()
        .filter(
            node -> {
              Long measured = measuredMillis.get(node);
              return measured == null || nowMillis - measured >= everyMillis;
            })
        .min(
            Comparator.<NodeName>comparingLong(
                    node -> measuredMillis.getOrDefault(node, Long.MIN_VALUE))
                .thenComparing(Comparator.naturalOrder()));
  }

  /**
   * Returns a polling interval that is short enough to measure all links within the period.
   *
   * @param others the number of peers
   * @param leastMillis the minimum interval
   */
  public static long pauseMillis(int others, long everyMillis, long leastMillis) {
    return Math.max(leastMillis, everyMillis / (2L * Math.max(1, others)));
  }
}
