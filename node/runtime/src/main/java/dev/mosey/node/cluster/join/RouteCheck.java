package dev.mosey.node.cluster.join;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Reason;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/** Tracks a joining node's tests of the routes to and from each member. Confined to one actor. */
final class RouteCheck {
  private static final long RETRY_MILLIS = 2_000;

  /** A member that has just failed is listed as reachable until the failure detector notices. */
  private static final long REPORT_AFTER_MILLIS = 10_000;

  private final String selfAddress;
  private final BiConsumer<String, String> prober;
  private final Map<String, Route> routes = new TreeMap<>();

  private static final class Route {
    final long sinceMillis;
    long retryMillis;
    boolean isOpen;
    Reason failure;

    Route(long nowMillis) {
      sinceMillis = nowMillis;
      retryMillis = nowMillis;
    }
  }

  /**
   * Creates a check without results.
   *
   * @param prober starts a probe of a node, given its name and HOST:PORT
   */
  RouteCheck(String selfAddress, BiConsumer<String, String> prober) {
    this.selfAddress = selfAddress;
    this.prober = prober;
  }

  /**
   * Starts the probes that are due, and returns true if all routes are open.
   *
   * @param members the HOST:PORT of the members, by name
   */
  boolean verify(Map<String, String> members, long nowMillis) {
    routes.keySet().retainAll(members.values());
    members.forEach(
        (name, address) -> {
          String host = LoopbackRule.hostOf(address);
          if (NodeAddress.isLoopback(host) || host.equals(LoopbackRule.hostOf(selfAddress))) {
            return;
          }
          Route route = routes.computeIfAbsent(address, _ -> new Route(nowMillis));
          if (!route.isOpen && nowMillis >= route.retryMillis) {
            route.retryMillis = Long.MAX_VALUE;
            prober.accept(name, address);
          }
        });
    return routes.values().stream().allMatch(route -> route.isOpen);
  }

  /** Records the result of a probe. The failure is null if both directions are open. */
  void onProbed(String address, Reason failure, long nowMillis) {
    Route route = routes.get(address);
    if (route != null) {
      route.isOpen = failure == null;
      route.failure = failure;
      route.retryMillis = nowMillis + RETRY_MILLIS;
    }
  }

  /** Returns a lasting failure, or null. */
  Reason obstacle(long nowMillis) {
    return routes.values().stream()
        .filter(
            route -> route.failure != null && nowMillis - route.sinceMillis >= REPORT_AFTER_MILLIS)
        .map(route -> route.failure)
        .findFirst()
        .orElse(null);
  }

  /** Discards all results. */
  void reset() {
    routes.clear();
  }
}
