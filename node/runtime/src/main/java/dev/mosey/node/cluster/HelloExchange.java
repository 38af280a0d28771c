package dev.mosey.node.cluster;

import dev.mosey.node.store.disk.MachineIdentity;
import dev.mosey.policy.membership.JoinPolicy;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Builds this node's hello messages and interprets those of its peers. Confined to one actor. */
final class HelloExchange {
  /**
   * The capability to serve streams on the cluster port, on connections that start with {@code
   * StreamEndpoint.MARK}.
   */
  static final String ONE_PORT = "one-port";

  /** A hello lists at most this many members, lowest names first, and only counts the rest. */
  private static final int LISTED_MEMBERS_MAX = 500;

  private static final long NO_ROUND = 0;

  /** Bounds the size of a reply, and the number of routes that a joining node tests. */
  private static final int LISTED_PEERS_MAX = 64;

  private static final String VERSION =
      Objects.requireNonNullElse(
          HelloExchange.class.getPackage().getImplementationVersion(), "development");

  private final String hostName = MachineIdentity.hostNameNow();

  private final MembershipDependencies dependencies;
  private final Set<HostId> legacyPeers = new HashSet<>();
  private String streamAddress = "";

  HelloExchange(MembershipDependencies dependencies) {
    this.dependencies = dependencies;
  }

  /**
   * The membership that a hello reports.
   *
   * @param inCluster true if this node is a member
   * @param members the current members, or the remembered ones before joining
   * @param obstacle why this node cannot join, or null
   * @param peers see {@link Hello.Details#peers}
   * @param absent see {@link Hello.Details#absent}
   */
  record Roster(
      boolean inCluster,
      Set<NodeName> members,
      Reason obstacle,
      Map<String, String> peers,
      List<Hello.AbsentNode> absent) {
    Roster withPeers(Map<String, String> addresses, List<Hello.AbsentNode> absentNodes) {
      return new Roster(
          inCluster,
          members,
          obstacle,
          addresses.entrySet().stream()
              .limit(LISTED_PEERS_MAX)
              .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue)),
          absentNodes.stream().limit(LISTED_MEMBERS_MAX).toList());
    }
  }

  String hostName() {
    return hostName;
  }

  /** Builds a request whose reply need not be matched with a round. */
  Hello request(NodeName recipient, Roster roster) {
    return request(recipient, roster, NO_ROUND);
  }

  /** Builds a request whose reply repeats the round. The recipient is null if unknown. */
  Hello request(NodeName recipient, Roster roster, long round) {
    return createHello(
        recipient, roster, round, /* votedFor= */ null, /* refusal= */ null, /* isReply= */ false);
  }

  /**
   * Builds the reply to a request.
   *
   * @param votedFor this node's vote for a founder, or null
   * @param refusal why the recipient may not join, or null
   */
  Hello reply(NodeName recipient, Roster roster, long round, NodeName votedFor, Reason refusal) {
    return createHello(recipient, roster, round, votedFor, refusal, /* isReply= */ true);
  }

  /** Builds a hello that is not sent, but compared with a peer's hello for admission. */
  Hello describeSelf(Roster roster) {
    return reply(
        /* recipient= */ null, roster, NO_ROUND, /* votedFor= */ null, /* refusal= */ null);
  }

  private Hello createHello(
      NodeName recipient,
      Roster roster,
      long round,
      NodeName votedFor,
      Reason refusal,
      boolean isReply) {
    Set<NodeName> members = roster.members();
    Set<NodeName> listedMembers = members;
    if (members.size() > LISTED_MEMBERS_MAX) {
      listedMembers =
          new HashSet<>(new TreeSet<>(members).stream().limit(LISTED_MEMBERS_MAX).toList());
    }
    return new Hello(
        dependencies.books(),
        NodeAdmission.PROTOCOL_VERSION,
        dependencies.capabilities(),
        dependencies.settings().digest(),
        roster.inCluster(),
        listedMembers,
        dependencies.httpUrl(),
        streamAddress,
        round,
        votedFor,
        Reason.textOf(refusal),
        isReply,
        members.size(),
        recipient == null ? null : members.contains(recipient),
        Reason.causeOf(refusal),
        new Hello.Details(
            VERSION,
            hostName,
            dependencies.presence().daemonId(),
            dependencies.presence().moves(),
            Reason.textOf(roster.obstacle()),
            roster.peers(),
            roster.absent()));
  }

  /**
   * Records the sender if it runs the first release, and opens the dedicated stream port that such
   * nodes need.
   *
   * @return true if the sender needs a new hello with that port, because its message was a reply
   *     and will not be answered
   */
  boolean registerLegacyPeer(HostId sender, Hello hello) {
    if (hello.capabilities().contains(ONE_PORT) || !legacyPeers.add(sender)) {
      return false;
    }
    streamAddress = dependencies.streamAddress().get();
    return hello.answer();
  }

  /**
   * True if the sender's cluster takes precedence over this node's.
   *
   * @param localMembers the members of this node's cluster, which do not include the sender
   */
  static boolean mustYield(NodeName self, Set<NodeName> localMembers, Hello hello) {
    Set<NodeName> remoteMembers = hello.members();
    boolean listsSelf = hello.knowsYou() == null ? remoteMembers.contains(self) : hello.knowsYou();
    // If the other cluster lists this node, the entry is an earlier session, which that cluster's
    // failure detector will remove.
    if (remoteMembers.isEmpty() || listsSelf) {
      return false;
    }
    return JoinPolicy.mustYield(
        localMembers, remoteMembers, Math.max(remoteMembers.size(), hello.size()));
  }
}
