package dev.mosey.policy.lease;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Witnesses;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The other nodes that a home knows, from which it chooses witnesses.
 *
 * @param localMachine identifies the home's own machine
 * @param peers the current and former members, except the home
 */
public record PeerTable(String localMachine, Map<NodeName, Peer> peers) {
  /** The table of a home that knows no other node. */
  public static final PeerTable EMPTY = new PeerTable("", Map.of());

  /** With three witnesses, both the host and the home tolerate the failure of one. */
  private static final int WITNESSES_MAX = 3;

  /** Whether a node answers witness requests. */
  public enum Support {
    YES,
    NO,
    /** The node has not introduced itself to this daemon. */
    UNKNOWN
  }

  /**
   * Another node.
   *
   * @param machine equal for nodes that fail and lose their network together
   */
  public record Peer(NodeName name, String machine, boolean isReachable, Support support) {}

  /** Creates a table that is ordered by name. */
  public static PeerTable of(String localMachine, Collection<Peer> peers) {
    Map<NodeName, Peer> byName = new TreeMap<>();
    peers.forEach(peer -> byName.put(peer.name(), peer));
    return new PeerTable(localMachine, byName);
  }

  /** True if the node is known to be on another machine, so a network failure can hide it. */
  public boolean isRemote(NodeName node) {
    Peer peer = peers.get(node);
    return peer != null && !peer.machine().equals(localMachine);
  }

  /** Chooses the witnesses for a new attempt. Returns null if its lease must not be extensible. */
  public Witnesses witnessesFor(NodeName host) {
    Peer hostPeer = peers.get(host);
    if (hostPeer == null || hostPeer.support() == Support.NO) {
      return null;
    }
    Predicate<Peer> isSuitable =
        isRemote(host)
            ? peer -> isRemote(peer.name()) && !peer.machine().equals(hostPeer.machine())
            : peer -> !isRemote(peer.name());
    List<NodeName> chosen = onePerMachine(reachableExcept(host).filter(isSuitable));
    if (!chosen.isEmpty()) {
      return new Witnesses(chosen);
    }
    // An empty set gives up automatic recovery, which is justified only if the home could not
    // tell the host's failure from its own isolation anyway.
    return isRemote(host) && reachableExcept(host).noneMatch(isSuitable)
        ? new Witnesses(List.of())
        : null;
  }

  /** Returns a few nodes whose replies would show that the home is connected. */
  public List<NodeName> probeTargets(NodeName host) {
    return onePerMachine(remotePeersExcept(host));
  }

  /** True if a node other than the host is reachable on another machine. */
  public boolean hasOtherRemotePeer(NodeName host) {
    return remotePeersExcept(host).findAny().isPresent();
  }

  /**
   * True if there are such nodes, but all are too old to answer, so membership has to be trusted.
   */
  public boolean hasOnlyOlderPeers(NodeName host) {
    return probeTargets(host).isEmpty()
        && remotePeersExcept(host).anyMatch(peer -> peer.support() == Support.NO);
  }

  private Stream<Peer> remotePeersExcept(NodeName host) {
    return reachableExcept(host).filter(peer -> isRemote(peer.name()));
  }

  private Stream<Peer> reachableExcept(NodeName host) {
    return peers.values().stream().filter(peer -> peer.isReachable() && !peer.name().equals(host));
  }

  private static List<NodeName> onePerMachine(Stream<Peer> candidates) {
    Set<String> machines = new HashSet<>();
    return candidates
        .filter(peer -> peer.support() == Support.YES && machines.add(peer.machine()))
        .limit(WITNESSES_MAX)
        .map(Peer::name)
        .toList();
  }
}
