package dev.mosey.node.cluster;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Distinguishes nodes that are off from nodes that are slow. The kernel accepts a connection
 * however busy the daemon is. Called only by the {@link Membership} actor.
 */
final class PortCensus {
  private static final long INTERVAL_MILLIS = 2_000;

  private final Map<String, Boolean> closedByAddress = new ConcurrentHashMap<>();
  private final Map<String, Long> checkedMillisByAddress = new HashMap<>();

  /** Starts the checks that are due, and returns true if each HOST:PORT was last found closed. */
  boolean areAllClosed(Collection<String> addresses, long nowMillis) {
    closedByAddress.keySet().retainAll(addresses);
    checkedMillisByAddress.values().removeIf(millis -> nowMillis - millis >= INTERVAL_MILLIS);
    for (String address : addresses) {
      if (checkedMillisByAddress.putIfAbsent(address, nowMillis) == null) {
        Thread.ofVirtual()
            .name("port-check")
            .start(() ->
                closedByAddress.put(address, ReachabilityProbe.connectError(address) != null));
      }
    }
    return addresses.stream().allMatch(address -> closedByAddress.getOrDefault(address, false));
  }
}
