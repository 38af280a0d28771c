package dev.mosey.sim.explore;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WireMessage;
import java.util.Collection;

/** The clocks, network and image storage that modelled homes and hosts use. */
interface ModelEnvironment {
  ClockReading nowAt(NodeName node);

  /** Sends a message, which may be lost or duplicated. */
  void send(NodeName from, NodeName to, WireMessage message);

  /** True if the node can currently serve the image. */
  boolean hasImage(NodeName node, String blob);

  HomeNode home(NodeName name);

  HostPolicySettings settings();

  BooksLimits limits();

  SafetyRules rules();

  /** Returns the number of slots per host. */
  int slots();

  /** Returns the maximum time that a kill takes, or 0 if kills are immediate. */
  long killMillis();

  /** Returns the longest lease of an attempt that its host has not confirmed. */
  default long startLeaseMillis() {
    return LeaseRules.START_LEASE_MILLIS;
  }

  /** Returns the other nodes that a home knows. */
  PeerTable peersOf(NodeName home);

  /** Returns a home's table for nodes that each have their own machine and appear reachable. */
  static PeerTable separateMachines(NodeName home, Collection<NodeName> nodes) {
    return PeerTable.of(
        home.value(),
        nodes.stream()
            .filter(node -> !node.equals(home))
            .map(node ->
                new PeerTable.Peer(
                    node, node.value(), /* isReachable= */ true, PeerTable.Support.YES))
            .toList());
  }
}
