package dev.mosey.node.home;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.protocol.wire.WitnessRequest;

/**
 * Derives the home's {@link PeerTable} from the membership. Nodes with one IP address share a
 * machine.
 */
final class PeerTables {
  private PeerTables() {}

  /**
   * Keeps the previous local address while this node is not a member, as the view then lacks it.
   */
  static PeerTable update(PeerTable previous, MembershipView view) {
    MembershipView.Node self = view.nodes().get(view.self());
    return PeerTable.of(
        self == null ? previous.localMachine() : machineOf(self),
        view.nodes().values().stream()
            .filter(node -> !node.name().equals(view.self()))
            .map(node ->
                new PeerTable.Peer(
                    node.name(),
                    machineOf(node),
                    view.member() && node.reachable(),
                    supportOf(node)))
            .toList());
  }

  private static String machineOf(MembershipView.Node node) {
    return node.address().substring(0, node.address().lastIndexOf(':') + 1);
  }

  private static PeerTable.Support supportOf(MembershipView.Node node) {
    if (node.hello() == null) {
      return PeerTable.Support.UNKNOWN;
    }
    return node.hello().capabilities().contains(WitnessRequest.CAPABILITY)
        ? PeerTable.Support.YES
        : PeerTable.Support.NO;
  }
}
