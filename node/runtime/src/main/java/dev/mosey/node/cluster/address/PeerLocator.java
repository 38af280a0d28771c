package dev.mosey.node.cluster.address;

import dev.mosey.protocol.id.NodeAddress;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Guesses where a peer may be now that it does not answer at its last address. Thread-safe. */
public final class PeerLocator {
  private final Function<String, Optional<String>> resolver;
  private String currentHost;
  private String previousHost;

  /**
   * A seed or a remembered member.
   *
   * @param hostName the host name of its machine, or null if unknown
   */
  public record Peer(NodeAddress address, String hostName) {}

  public PeerLocator() {
    this(new HostResolver()::resolve);
  }

  PeerLocator(Function<String, Optional<String>> resolver) {
    this.resolver = resolver;
  }

  /** Records this node's own IP address. */
  synchronized void onOwnHost(String host) {
    if (!host.equals(currentHost)) {
      previousHost = currentHost;
      currentHost = host;
    }
  }

  /** Returns other addresses at which the peer may be, without blocking. */
  public synchronized List<NodeAddress> alternatives(Peer peer) {
    String lastHost = peer.address().host();
    if (NodeAddress.isLoopback(lastHost)) {
      return List.of();
    }
    Set<String> hosts = new LinkedHashSet<>();
    if (lastHost.equals(previousHost)) {
      hosts.add(currentHost); // The peer runs on this machine.
    } else if (lastHost.equals(currentHost) && previousHost != null) {
      hosts.add(previousHost); // The two machines may have swapped addresses.
    }
    if (peer.hostName() != null) {
      resolver.apply(peer.hostName()).ifPresent(hosts::add);
      resolver.apply(peer.hostName().replaceFirst("\\..*", "") + ".local").ifPresent(hosts::add);
    }
    // Remoting drops messages that address a node by IP address if it advertises a name.
    resolver.apply(lastHost).ifPresent(hosts::remove);
    return hosts.stream().map(host -> new NodeAddress(host, peer.address().port())).toList();
  }
}
