package dev.mosey.policy.address;

import dev.mosey.protocol.id.NodeName;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Tracks the members that do not answer directly, and selects a relay for each. All times are in
 * milliseconds on one monotonic clock.
 */
public final class RelayTable {
  private final long timeoutMillis;
  private final Set<NodeName> suspects = new HashSet<>();
  private final Map<NodeName, Long> directProbeStartMillis = new TreeMap<>();
  private final Map<NodeName, Route> routes = new TreeMap<>();

  private record Route(NodeName relay, long firstReplyMillis, long lastReplyMillis) {}

  /** Creates a table in which a route counts as failed after this time without a reply. */
  public RelayTable(long timeoutMillis) {
    this.timeoutMillis = timeoutMillis;
  }

  /** Marks a member for probing until it replies directly. */
  public void suspect(NodeName peer) {
    suspects.add(peer);
  }

  /**
   * Records that a member has probed this node through a relay. Returns true if the caller must
   * probe the direct route, because no such probe is in progress.
   */
  public boolean onRelayedRequest(NodeName peer, long nowMillis) {
    return !suspects.contains(peer) && directProbeStartMillis.putIfAbsent(peer, nowMillis) == null;
  }

  /**
   * Suspects the members whose direct probe started by this time and is still unanswered. Without a
   * delay, two slow nodes would keep triggering each other's relayed probes.
   */
  public void suspectUnansweredSince(long cutoffMillis) {
    directProbeStartMillis.forEach((peer, startMillis) -> {
      if (startMillis <= cutoffMillis) {
        suspect(peer);
      }
    });
  }

  /** Returns the members to probe. */
  public Set<NodeName> suspects() {
    return Set.copyOf(suspects);
  }

  /** Records a round trip without a relay. */
  public void onDirectReply(NodeName peer) {
    suspects.remove(peer);
    directProbeStartMillis.remove(peer);
    routes.remove(peer);
  }

  /**
   * Records a round trip through a relay. A working relay is kept, because a change reorders
   * messages.
   */
  public void onRelayedReply(NodeName peer, NodeName relay, long nowMillis) {
    if (!suspects.contains(peer)) {
      return;
    }
    Route route = routes.getOrDefault(peer, new Route(relay, nowMillis, nowMillis));
    if (route.relay().equals(relay) || nowMillis - route.lastReplyMillis() > timeoutMillis / 2) {
      routes.put(peer, new Route(relay, route.firstReplyMillis(), nowMillis));
    }
  }

  /** Drops former members, and relays that no longer deliver replies. */
  public void expire(Collection<NodeName> members, long nowMillis) {
    suspects.retainAll(members);
    directProbeStartMillis.keySet().retainAll(members);
    routes.keySet().retainAll(members);
    routes.values().removeIf(route -> nowMillis - route.lastReplyMillis() > timeoutMillis);
  }

  /** Returns the relay to use, by destination. */
  public Map<NodeName, NodeName> relays() {
    return relaysUsedFor(0);
  }

  /**
   * Returns the {@link #relays} whose destination has replied only indirectly for a whole timeout.
   */
  public Map<NodeName, NodeName> brokenRoutes() {
    return relaysUsedFor(timeoutMillis);
  }

  private Map<NodeName, NodeName> relaysUsedFor(long millis) {
    Map<NodeName, NodeName> relays = new TreeMap<>();
    routes.forEach((peer, route) -> {
      if (route.lastReplyMillis() - route.firstReplyMillis() >= millis) {
        relays.put(peer, route.relay());
      }
    });
    return relays;
  }
}
