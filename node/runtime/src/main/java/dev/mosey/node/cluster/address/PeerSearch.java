package dev.mosey.node.cluster.address;

import dev.mosey.policy.address.AddressPolicy;
import dev.mosey.policy.address.LocalAddress;
import dev.mosey.protocol.id.NodeAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/** Gathers the evidence from which {@link AddressPolicy} selects an address. */
final class PeerSearch {
  /** Addresses reserved for documentation, used only to look up the default route. */
  private static final List<String> DEFAULT_ROUTE_HOSTS = List.of("192.0.2.1", "2001:db8::1");

  private static final int PEERS_MAX = 16;
  private static final long PROOF_TIMEOUT_SECONDS = 3;

  private final AddressMonitor.Peers peers;
  private final HostResolver resolver;

  PeerSearch(AddressMonitor.Peers peers, HostResolver resolver) {
    this.peers = peers;
    this.resolver = resolver;
  }

  /** Returns the evidence that needs no lookups or connections. */
  AddressPolicy.Evidence glance(List<LocalAddress> usable) {
    boolean hasPeers = !networkPeers().isEmpty();
    return new AddressPolicy.Evidence(
        hasPeers, List.of(), Set.of(), hasPeers ? null : firstSource(DEFAULT_ROUTE_HOSTS, usable));
  }

  /**
   * Looks for a random sample of the peers, blocking for a few seconds at most.
   *
   * @param currentHost the address in use, or null. No peer is contacted if all routes start there
   */
  AddressPolicy.Evidence search(List<LocalAddress> usable, String currentHost) {
    List<PeerLocator.Peer> sample = new ArrayList<>(networkPeers());
    Collections.shuffle(sample);
    Map<NodeAddress, String> sources = new LinkedHashMap<>();
    sample.stream()
        .limit(PEERS_MAX)
        .flatMap(peer -> locationsOf(peer, usable))
        .forEach(address ->
            Interfaces.sourceFor(address.host(), usable)
                .ifPresent(source -> sources.put(address, source)));
    List<String> remoteHosts =
        sources.keySet().stream()
            .filter(address -> !address.host().equals(sources.get(address)))
            .map(NodeAddress::host)
            .toList();
    if (!remoteHosts.isEmpty()) {
      // A node on this machine proves nothing about the route to the other machines.
      sources.keySet().removeIf(address -> !remoteHosts.contains(address.host()));
    }
    boolean hasOtherRoute =
        sources.values().stream().anyMatch(source -> !source.equals(currentHost));
    return new AddressPolicy.Evidence(
        !sample.isEmpty(),
        remoteHosts,
        hasOtherRoute ? prove(sources) : Set.of(),
        firstSource(remoteHosts.isEmpty() ? DEFAULT_ROUTE_HOSTS : remoteHosts, usable));
  }

  private List<PeerLocator.Peer> networkPeers() {
    return peers.known().get().stream()
        .filter(peer -> !NodeAddress.isLoopback(peer.address().host()))
        .toList();
  }

  private Stream<NodeAddress> locationsOf(PeerLocator.Peer peer, List<LocalAddress> usable) {
    NodeAddress last = peer.address();
    Stream<String> hosts =
        last.host().equals(NodeAddress.AUTO)
            ? usable.stream().map(LocalAddress::host)
            : resolver.resolve(last.host()).stream();
    return Stream.concat(
        hosts.map(host -> new NodeAddress(host, last.port())),
        peer.hostName() == null ? Stream.empty() : peers.locator().alternatives(peer).stream());
  }

  private Set<String> prove(Map<NodeAddress, String> sources) {
    Set<String> proven = ConcurrentHashMap.newKeySet();
    CompletableFuture<Object> completion = new CompletableFuture<>();
    AtomicInteger pending = new AtomicInteger(sources.size());
    int routeCount = Set.copyOf(sources.values()).size();
    sources.forEach((address, source) ->
        Thread.startVirtualThread(() -> {
          if (peers.hasClusterKey().test(address)) {
            proven.add(source);
          }
          if (pending.decrementAndGet() == 0 || proven.size() == routeCount) {
            completion.complete(proven);
          }
        }));
    completion.completeOnTimeout(proven, PROOF_TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
    return Set.copyOf(proven);
  }

  private static String firstSource(List<String> destinations, List<LocalAddress> usable) {
    return destinations.stream()
        .flatMap(host -> Interfaces.sourceFor(host, usable).stream())
        .findFirst()
        .orElse(null);
  }
}
