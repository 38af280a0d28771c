package dev.mosey.policy.membership;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Reason;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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
    @Nullable Reason failure;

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
   * Starts the probes that are due, and drops the routes to all other nodes.
   *
   * @param members the HOST:PORT of the members, by name
   */
  void probe(Map<String, String> members, long nowMillis) {
    routes.keySet().retainAll(members.values());
    members.forEach((name, address) -> {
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
  }

  /** True if the routes to these addresses are open, or need no test. */
  boolean areOpen(Collection<String> addresses) {
    return routesTo(addresses).allMatch(route -> route.isOpen);
  }

  private Stream<Route> routesTo(Collection<String> addresses) {
    return addresses.stream().sorted().map(routes::get).filter(Objects::nonNull);
  }

  /** Records the result of a probe. The failure is null if both directions are open. */
  void onProbed(String address, @Nullable Reason failure, long nowMillis) {
    Route route = routes.get(address);
    if (route != null) {
      route.isOpen = failure == null;
      route.failure = failure;
      route.retryMillis = nowMillis + RETRY_MILLIS;
    }
  }

  /** Returns a lasting failure of the route to one of these addresses, or null. */
  @Nullable Reason obstacle(Collection<String> addresses, long nowMillis) {
    return routesTo(addresses)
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
