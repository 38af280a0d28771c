package dev.mosey.node.cluster;

import dev.mosey.policy.address.RelayTable;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.wire.RouteProbe;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.remote.DefaultFailureDetectorRegistry;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.jdk.javaapi.OptionConverters;

/**
 * Distinguishes a broken route from a failed member by probing through other members. A reply
 * counts as a heartbeat, because the ends of the route would otherwise remove each other. Confined
 * to the {@link Membership} actor.
 */
final class RouteMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(RouteMonitor.class);
  private static final int RELAYS_PER_PROBE = 3;
  private static final long ROUTE_TIMEOUT_MILLIS = TimeFactor.scale(3_000);

  private final ClusterTransport transport;
  private final MemberRegistry registry;
  private final DefaultFailureDetectorRegistry<Address> detectors;
  private final RelayTable table = new RelayTable(ROUTE_TIMEOUT_MILLIS);

  /** Short enough to find a relay before the failure detector reacts. */
  private final Duration suspectAfter;

  RouteMonitor(
      MembershipDependencies dependencies, MemberRegistry registry, ActorSystem<?> system) {
    this.transport = dependencies.transport();
    this.registry = registry;
    this.detectors =
        (DefaultFailureDetectorRegistry<Address>) Cluster.get(system).failureDetector();
    this.suspectAfter =
        dependencies
            .settings()
            .heartbeatInterval()
            .plus(dependencies.settings().heartbeatPause().dividedBy(3));
    transport.updateRelays(Map.of());
  }

  /** Sends one round of probes. Returns true if the broken routes have changed. */
  boolean onTick(long nowMillis) {
    Map<NodeName, Address> peers = registry.peersWith(RouteProbe.CAPABILITY);
    // On an overloaded machine every peer seems slow, and probing them all would add to the load.
    Duration timeout = LoadAwareFailureDetector.extendForLoad(suspectAfter);
    // Pekko monitors only a few members, so unanswered lease messages also count.
    transport.takeUnanswered(timeout).forEach(table::suspect);
    peers.forEach((peer, address) -> {
      if (detectorOf(address).filter(detector -> detector.isOverdue(timeout)).isPresent()) {
        table.suspect(peer);
      }
    });
    // The peer has already waited for the normal timeout, so only the extension remains.
    table.suspectUnansweredSince(nowMillis - timeout.minus(suspectAfter).toMillis());
    table.expire(peers.keySet(), nowMillis);
    for (NodeName peer : table.suspects()) {
      probe(peer, /* relay= */ null);
      relayCandidates(peer, peers.keySet()).forEach(relay -> probe(peer, relay));
    }
    return applyRoutes();
  }

  /** Handles a request or reply. Returns true if the broken routes have changed. */
  boolean onProbe(NodeName peer, RouteProbe probe, long nowMillis) {
    if (!probe.reply()) {
      transport.sendThrough(probe.relay(), peer, new RouteProbe(probe.relay(), /* reply= */ true));
      // The peer's messages need answers, so this end must also probe the route.
      if (probe.relay() != null && table.onRelayedRequest(peer, nowMillis)) {
        probe(peer, /* relay= */ null);
      }
      return false;
    }
    registry
        .pekkoAddressOf(peer)
        .flatMap(this::detectorOf)
        .ifPresent(LoadAwareFailureDetector::onProbeReply);
    if (probe.relay() == null) {
      table.onDirectReply(peer);
    } else {
      table.onRelayedReply(peer, probe.relay(), nowMillis);
    }
    return applyRoutes();
  }

  private List<NodeName> relayCandidates(NodeName peer, Set<NodeName> peers) {
    List<NodeName> candidates = new ArrayList<>(peers);
    candidates.removeAll(table.suspects());
    Collections.shuffle(candidates);
    NodeName current = table.relays().get(peer);
    if (current != null) {
      candidates.remove(current);
      candidates.addFirst(current);
    }
    return candidates.stream().limit(RELAYS_PER_PROBE).toList();
  }

  private void probe(NodeName peer, NodeName relay) {
    transport.sendThrough(relay, peer, new RouteProbe(relay, /* reply= */ false));
  }

  private boolean applyRoutes() {
    transport.updateRelays(table.relays());
    boolean hasChanged = registry.updateBrokenRoutes(table.brokenRoutes());
    if (hasChanged) {
      LOG.info("event=routes-changed relays={}", table.brokenRoutes());
    }
    return hasChanged;
  }

  private Optional<LoadAwareFailureDetector> detectorOf(Address address) {
    return OptionConverters.toJava(detectors.failureDetector(address))
        .filter(LoadAwareFailureDetector.class::isInstance)
        .map(LoadAwareFailureDetector.class::cast);
  }
}
