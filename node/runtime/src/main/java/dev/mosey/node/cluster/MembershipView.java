package dev.mosey.node.cluster;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Hello;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A snapshot of the cluster's membership as this node sees it. Membership is never evidence that a
 * task has stopped; that is the job of leases.
 *
 * @param member true if this node is a member
 * @param nodes all members and remembered former members, by name
 * @param connectivityProblems one reason for each blocked route between this node and a peer, and
 *     for nodes with a different key
 */
public record MembershipView(
    NodeName self, boolean member, Map<NodeName, Node> nodes, List<Reason> connectivityProblems) {
  public MembershipView {
    nodes = java.util.Collections.unmodifiableMap(new TreeMap<>(nodes));
    connectivityProblems = List.copyOf(connectivityProblems);
  }

  /** Creates a view without connectivity problems. */
  public MembershipView(NodeName self, boolean member, Map<NodeName, Node> nodes) {
    this(self, member, nodes, List.of());
  }

  /**
   * A current or former member.
   *
   * @param address its last known cluster address, as HOST:PORT
   * @param member true if it is currently a member
   * @param reachable true if it is a member and responds
   * @param unreachableSinceMillis when it became unreachable, in epoch milliseconds; 0 while it is
   *     reachable
   * @param hello its latest hello, or null if none has arrived
   * @param isHome true if it is a member with the home role
   * @param resources its labels and total resources other than cores and memory, as last published
   * @param shutDown true if it announced its departure, and has not been seen since
   */
  public record Node(
      NodeName name,
      String address,
      boolean member,
      boolean reachable,
      long unreachableSinceMillis,
      Hello hello,
      boolean isHome,
      Resources resources,
      boolean shutDown) {
    /** Creates a node that has not been shut down. */
    public Node(
        NodeName name,
        String address,
        boolean member,
        boolean reachable,
        long unreachableSinceMillis,
        Hello hello,
        boolean isHome,
        Resources resources) {
      this(
          name,
          address,
          member,
          reachable,
          unreachableSinceMillis,
          hello,
          isHome,
          resources,
          /* shutDown= */ false);
    }
  }

  /** Returns the names of the current members. */
  public Set<NodeName> members() {
    return names(/* isMember= */ true);
  }

  /** Returns the members that are currently unreachable. */
  public Set<NodeName> unreachable() {
    Set<NodeName> unreachable = members();
    unreachable.removeIf(name -> nodes.get(name).reachable());
    return unreachable;
  }

  /** Returns the former members that have not been forgotten and may return. */
  public Set<NodeName> formerMembers() {
    return names(/* isMember= */ false);
  }

  /** True if the node is running, but only another member reaches it. */
  public boolean isRelayed(Node node) {
    return nodes.keySet().stream()
        .anyMatch(relay ->
            connectivityProblems.contains(JoinReasons.routeBroken(self, node.name(), relay)));
  }

  /** True if the node answers with another cluster key. */
  public boolean hasOtherKey(Node node) {
    return connectivityProblems.contains(JoinReasons.otherKey(node.name(), node.address()));
  }

  /** True if the node had another address in the earlier view. */
  public boolean hasMovedSince(MembershipView earlier, NodeName name) {
    Node before = earlier.nodes.get(name);
    Node now = nodes.get(name);
    return before != null && now != null && !before.address().equals(now.address());
  }

  private Set<NodeName> names(boolean isMember) {
    Set<NodeName> names = new TreeSet<>();
    for (Node node : nodes.values()) {
      if (node.member() == isMember) {
        names.add(node.name());
      }
    }
    return names;
  }
}
