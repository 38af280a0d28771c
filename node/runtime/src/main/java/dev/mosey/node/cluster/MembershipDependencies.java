package dev.mosey.node.cluster;

import dev.mosey.node.cluster.address.PeerLocator;
import dev.mosey.node.config.ClusterSettings;
import dev.mosey.policy.platform.Firewall;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Reason;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The services and callbacks of the membership actor.
 *
 * @param self this node's name and current session
 * @param books the id of its job records
 * @param capabilities the protocol capabilities to advertise
 * @param httpUrl the URL of its HTTP API
 * @param streamAddress opens the dedicated stream port for nodes of the first release
 * @param probe contacts nodes that the transport cannot reach
 * @param key reports nodes that have a different key
 * @param records holds the known nodes
 * @param onChange called by the actor with every membership change
 * @param onRefused called with the reason when this node cannot join
 * @param onYield called with a one-line reason when this node must leave its cluster to join
 *     another
 * @param presence this daemon's place in the network
 */
record MembershipDependencies(
    ClusterSettings settings,
    List<NodeAddress> seeds,
    HostId self,
    BooksId books,
    Set<String> capabilities,
    String httpUrl,
    Supplier<String> streamAddress,
    ClusterTransport transport,
    ReachabilityProbe probe,
    ClusterKey key,
    RecordStore records,
    Consumer<MembershipView> onChange,
    Consumer<Reason> onRefused,
    Consumer<String> onYield,
    Presence presence) {
  /**
   * The state that outlives an actor system.
   *
   * @param daemonId a random id of this daemon
   * @param moves how often it has changed its address
   * @param addressProblem returns why other nodes cannot reach this node's address, or null
   * @param reports returns the current contributions to the rows that this node writes
   * @param firewallOf returns the firewall of a node, given its name
   * @param rejoinDelay how long to wait before discovery; positive only after a removal
   * @param mayBeCopy true if the data directory has moved, and no cluster has admitted it since
   */
  record Presence(
      String daemonId,
      int moves,
      Supplier<Reason> addressProblem,
      PeerLocator locator,
      Supplier<LocalReports> reports,
      Function<String, Firewall> firewallOf,
      Duration rejoinDelay,
      boolean mayBeCopy) {}
}
