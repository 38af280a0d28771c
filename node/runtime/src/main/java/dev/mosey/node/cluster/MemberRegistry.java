package dev.mosey.node.cluster;

import dev.mosey.node.cluster.address.PeerLocator;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.policy.membership.ClusterRecord;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.NodeRecord;
import dev.mosey.protocol.wire.RecordSync;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.apache.pekko.actor.Address;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.UniqueAddress;

/**
 * Holds one node's knowledge of its peers: the members reported by Pekko, their latest hellos, and
 * the nodes in the {@link ClusterRecord}. Confined to the {@link Membership} actor.
 */
final class MemberRegistry {
  private static final Set<MemberStatus> ACTIVE_STATUSES =
      Set.of(MemberStatus.up(), MemberStatus.weaklyUp(), MemberStatus.leaving());
  private static final Set<MemberStatus> DEPARTING_STATUSES =
      Set.of(MemberStatus.leaving(), MemberStatus.exiting());

  private final NodeName self;
  private final Map<UniqueAddress, Member> members = new HashMap<>();
  private final Set<UniqueAddress> unreachable = new HashSet<>();
  private final Map<NodeName, ReceivedHello> hellos = new HashMap<>();
  private final RecordStore store;
  private final Map<NodeName, Long> unreachableSinceMillis = new HashMap<>();
  private final Set<NodeName> shutDown = new HashSet<>();

  /** The relay for each member that this node cannot reach directly. */
  private Map<NodeName, NodeName> brokenRoutes = Map.of();

  /** Becomes part of the known members when this node joins for the first time. */
  private List<Hello.AbsentNode> inherited = List.of();

  /** A cache of the members by name; null when invalidated. */
  private Map<NodeName, Member> membersByName;

  /** A hello with its sender's session and address. */
  record ReceivedHello(HostId sender, String address, Hello hello) {
    /** True if the same daemon sent the other hello, and has changed its address since. */
    boolean followsMoveFrom(ReceivedHello other) {
      Hello.Details otherDetails = other.hello.details();
      return hello.details().moves() > otherDetails.moves()
          && Objects.equals(hello.details().daemonId(), otherDetails.daemonId());
    }
  }

  MemberRegistry(NodeName self, RecordStore store) {
    this.self = self;
    this.store = store;
    store.absences().forEach(this::restore);
  }

  private void restore(RecordStore.Absence absence) {
    if (absence.sinceMillis() != 0) {
      unreachableSinceMillis.put(absence.name(), absence.sinceMillis());
    }
    if (absence.shutDown()) {
      shutDown.add(absence.name());
    }
  }

  static PeerLocator.Peer toPeer(NodeRecord node) {
    return new PeerLocator.Peer(NodeAddress.parse(node.address()), node.hostName());
  }

  /** Adds or removes a member according to its status. */
  void updateMember(Member member) {
    String name = PekkoConfig.parseName(member.getRoles());
    if (name != null && DEPARTING_STATUSES.contains(member.status())) {
      shutDown.add(NodeName.of(name));
    } else if (name != null && ACTIVE_STATUSES.contains(member.status())) {
      shutDown.remove(NodeName.of(name));
    }
    membersByName = null;
    if (ACTIVE_STATUSES.contains(member.status())) {
      members.put(member.uniqueAddress(), member);
    } else {
      members.remove(member.uniqueAddress());
      unreachable.remove(member.uniqueAddress());
    }
  }

  void updateReachability(Member member, boolean reachable) {
    membersByName = null;
    if (reachable) {
      unreachable.remove(member.uniqueAddress());
    } else {
      unreachable.add(member.uniqueAddress());
    }
  }

  /**
   * Records a hello. Returns false, and ignores the hello, if a later session or address of the
   * sender is already known.
   */
  boolean recordHello(ReceivedHello received) {
    ReceivedHello previous = hellos.get(received.sender().node());
    if (previous != null
        && (previous.sender().session() > received.sender().session()
            || previous.followsMoveFrom(received))) {
      return false;
    }
    hellos.put(received.sender().node(), received);
    return true;
  }

  /** True if the hello comes from a known daemon that has changed its address. */
  boolean hasMoved(ReceivedHello received) {
    ReceivedHello previous = hellos.get(received.sender().node());
    return previous != null && received.followsMoveFrom(previous);
  }

  /**
   * Writes the rows of this node and of the reachable members that cannot write their own. An
   * unreachable member was either recorded earlier or has been deliberately forgotten.
   */
  void recordMembers(LocalReports reports, String ownHostName, long nowMillis) {
    for (Hello.AbsentNode node : inherited) {
      store.update(record -> record.withNodeIfAbsent(LegacyRecordFiles.toRow(node)));
      restore(new RecordStore.Absence(node.name(), node.awaySinceMillis(), node.shutDown()));
    }
    inherited = List.of();
    store.update(record -> {
      ClusterRecord updated = record;
      for (Map.Entry<NodeName, Member> entry : byName().entrySet()) {
        NodeName name = entry.getKey();
        if (name.equals(self)) {
          Set<String> users = reports.activeUsers().get(self);
          List<String> activeUsers =
              users != null
                  ? List.copyOf(users)
                  : record.node(self).map(NodeRecord::activeUsers).orElse(null);
          updated =
              updated.withNode(
                  rowOf(self, entry.getValue(), ownHostName)
                      .withReports(activeUsers, reports.wake()),
                  nowMillis);
        } else if (!unreachable.contains(entry.getValue().uniqueAddress())) {
          updated = withPeer(updated, name, entry.getValue(), reports, nowMillis);
        }
      }
      return updated;
    });
  }

  private ClusterRecord withPeer(
      ClusterRecord record, NodeName name, Member member, LocalReports reports, long nowMillis) {
    ReceivedHello received = hellos.get(name);
    Hello hello = received == null ? null : received.hello();
    NodeRecord row = rowOf(name, member, hello == null ? null : hello.details().hostName());
    if (hello == null || hello.capabilities().contains(RecordSync.CAPABILITY)) {
      return record.withNodeIfAbsent(row);
    }
    // A home that can report its users, but has sent none, has no jobs.
    List<String> users =
        hello.capabilities().contains(ClusterLifecycle.USER_LOADS)
            ? List.copyOf(reports.activeUsers().getOrDefault(name, Set.of()))
            : null;
    return record.withNode(row.withReports(users, /* target= */ null), nowMillis);
  }

  private static NodeRecord rowOf(NodeName name, Member member, String hostName) {
    return NodeRecord.provisional(
        name,
        addressOf(member),
        PekkoConfig.parseStoreId(member.getRoles()),
        hostName,
        !member.hasRole(NodeSettings.HOME),
        PekkoConfig.parseResources(member.getRoles()));
  }

  /** Returns the known nodes that this node cannot reach. */
  List<Hello.AbsentNode> absentNodes() {
    return knownMembers().values().stream()
        .filter(known -> unreachableSinceMillis.containsKey(known.name()))
        .map(known ->
            new Hello.AbsentNode(
                known.name(),
                known.address(),
                known.storeId(),
                known.hostName(),
                known.hostOnly(),
                unreachableSinceMillis.get(known.name()),
                known.resources(),
                shutDown.contains(known.name())))
        .toList();
  }

  /**
   * Accepts a member's list of absent nodes, which arrives before the record, and also from a
   * member without one. A node that is added at night would otherwise report their jobs as unknown.
   */
  void inherit(List<Hello.AbsentNode> nodes) {
    inherited = nodes;
  }

  /** Stores the times at which the known nodes became unreachable. */
  void storeAbsences() {
    store.setAbsences(
        absentNodes().stream()
            .map(node ->
                new RecordStore.Absence(node.name(), node.awaySinceMillis(), node.shutDown()))
            .toList());
  }

  /** Returns the HOST:PORT of each other member that is reachable, by name. */
  Map<String, String> reachableAddresses() {
    Map<String, String> addresses = new HashMap<>();
    byName()
        .forEach((name, member) -> {
          if (!name.equals(self) && !unreachable.contains(member.uniqueAddress())) {
            addresses.put(name.value(), addressOf(member));
          }
        });
    return addresses;
  }

  /** Returns the other members that have advertised a capability. */
  Map<NodeName, Address> peersWith(String capability) {
    Map<NodeName, Address> peers = new HashMap<>();
    hellos.forEach((name, received) -> {
      if (received.hello().capabilities().contains(capability)) {
        pekkoAddressOf(name).ifPresent(address -> peers.put(name, address));
      }
    });
    return peers;
  }

  Optional<Address> pekkoAddressOf(NodeName name) {
    return Optional.ofNullable(byName().get(name)).map(Member::address);
  }

  /**
   * Sets the relay for each member without a direct route. Returns true if anything has changed.
   */
  boolean updateBrokenRoutes(Map<NodeName, NodeName> relays) {
    boolean hasChanged = !relays.equals(brokenRoutes);
    brokenRoutes = relays;
    return hasChanged;
  }

  List<Reason> brokenRouteReasons() {
    return brokenRoutes.entrySet().stream()
        .map(route -> JoinReasons.routeBroken(self, route.getKey(), route.getValue()))
        .toList();
  }

  /** Returns the member with this name if the failure detector has marked it unreachable. */
  Optional<Member> unreachableMember(NodeName name) {
    return Optional.ofNullable(byName().get(name))
        .filter(member -> unreachable.contains(member.uniqueAddress()));
  }

  /** Lets a replacement of the node introduce itself, although its session number is lower. */
  void forgetHello(NodeName name) {
    hellos.remove(name);
  }

  /** Returns all nodes that were met and not forgotten, excluding this node. */
  Map<NodeName, NodeRecord> knownMembers() {
    return store.get().peersOf(self);
  }

  /** True if exactly this actor system instance is a member. */
  boolean isMember(UniqueAddress address) {
    return members.containsKey(address);
  }

  /** Returns the names of the members, including this node. */
  Set<NodeName> memberNames() {
    return byName().keySet();
  }

  /** Returns the store id of each member's job records. */
  Map<NodeName, String> storeIds() {
    Map<NodeName, String> storeIds = new HashMap<>();
    byName()
        .forEach((name, member) -> storeIds.put(name, PekkoConfig.parseStoreId(member.getRoles())));
    return storeIds;
  }

  /** Returns the HOST:PORT of each other member. */
  Map<NodeName, String> addresses() {
    Map<NodeName, String> addresses = new HashMap<>();
    byName().forEach((name, member) -> addresses.put(name, addressOf(member)));
    addresses.remove(self);
    return addresses;
  }

  /**
   * Returns the members with this name at a different address, which are stale sessions of that
   * node.
   */
  List<Member> staleMembers(NodeName name, String address) {
    List<Member> stale = new ArrayList<>();
    for (Member member : members.values()) {
      if (name.value().equals(PekkoConfig.parseName(member.getRoles()))
          && !addressOf(member).equals(address)) {
        stale.add(member);
      }
    }
    return stale;
  }

  /** Returns the members that have not sent a hello from their current address. */
  Map<NodeName, String> membersWithoutHello() {
    Map<NodeName, String> pending = addresses();
    pending
        .entrySet()
        .removeIf(entry -> {
          ReceivedHello lastHello = hellos.get(entry.getKey());
          return lastHello != null && lastHello.address().equals(entry.getValue());
        });
    return pending;
  }

  /** Returns the name of the known member at HOST:PORT, or null. */
  NodeName nameAt(String address) {
    return knownMembers().values().stream()
        .filter(knownMember -> knownMember.address().equals(address))
        .map(NodeRecord::name)
        .findFirst()
        .orElse(null);
  }

  /** Returns the unreachable members and the former members, keyed by HOST:PORT. */
  Map<String, NodeName> unreachableNodes() {
    Map<String, NodeName> namesByAddress = new TreeMap<>();
    Map<NodeName, Member> currentMembers = byName();
    knownMembers()
        .forEach((name, knownMember) -> {
          Member member = currentMembers.get(name);
          if (member == null || unreachable.contains(member.uniqueAddress())) {
            namesByAddress.put(knownMember.address(), name);
          }
        });
    return namesByAddress;
  }

  /** Returns the HTTP URL from the node's latest hello, or null. */
  String httpUrlOf(NodeName name) {
    ReceivedHello lastHello = hellos.get(name);
    return lastHello == null ? null : lastHello.hello().httpUrl();
  }

  /** Records a node from outside this cluster, unless it is known at this address. */
  void remember(ReceivedHello received, long nowMillis) {
    NodeName name = received.sender().node();
    Hello hello = received.hello();
    if (!name.equals(nameAt(received.address()))) {
      NodeRecord row =
          NodeRecord.provisional(
              name,
              received.address(),
              hello.books().storeId(),
              hello.details().hostName(),
              /* hostOnly= */ false,
              Resources.NONE);
      store.update(record -> record.withNode(row, nowMillis));
    }
  }

  MembershipView view(boolean isMember, long nowMillis, List<Reason> connectivityProblems) {
    Map<NodeName, MembershipView.Node> nodes = new TreeMap<>();
    Map<NodeName, Member> currentMembers = byName();
    Map<NodeName, NodeRecord> knownMembers = knownMembers();
    Set<NodeName> names = new HashSet<>(knownMembers.keySet());
    names.addAll(currentMembers.keySet());
    for (NodeName name : names) {
      Member member = currentMembers.get(name);
      // Streams are not relayed, so no new work may depend on a broken route.
      boolean reachable =
          member != null
              && !unreachable.contains(member.uniqueAddress())
              && !brokenRoutes.containsKey(name);
      // While this node joins, Pekko reports a member before reporting that it is unreachable.
      if (reachable && isMember) {
        unreachableSinceMillis.remove(name);
      } else if (!reachable) {
        unreachableSinceMillis.putIfAbsent(name, nowMillis);
      }
      String address = member == null ? knownMembers.get(name).address() : addressOf(member);
      ReceivedHello lastHello = hellos.get(name);
      nodes.put(
          name,
          new MembershipView.Node(
              name,
              address,
              member != null,
              reachable,
              reachable ? 0 : unreachableSinceMillis.getOrDefault(name, 0L),
              lastHello == null ? null : lastHello.hello(),
              member != null && member.hasRole(NodeSettings.HOME),
              member == null
                  ? knownMembers.get(name).resources()
                  : PekkoConfig.parseResources(member.getRoles()),
              !reachable && shutDown.contains(name)));
    }
    unreachableSinceMillis.keySet().retainAll(names);
    return new MembershipView(self, isMember, nodes, connectivityProblems);
  }

  /**
   * Returns the members by name. Of two with the same name, prefers the reachable one, then the
   * younger; the other is stale.
   */
  private Map<NodeName, Member> byName() {
    if (membersByName == null) {
      membersByName = new TreeMap<>();
      for (Member member : members.values()) {
        String name = PekkoConfig.parseName(member.getRoles());
        if (name != null) {
          membersByName.merge(NodeName.of(name), member, this::preferredMember);
        }
      }
    }
    return membersByName;
  }

  private Member preferredMember(Member first, Member second) {
    boolean firstReachable = !unreachable.contains(first.uniqueAddress());
    boolean secondReachable = !unreachable.contains(second.uniqueAddress());
    if (firstReachable != secondReachable) {
      return firstReachable ? first : second;
    }
    return first.isOlderThan(second) ? second : first;
  }

  private static String addressOf(Member member) {
    return member.address().hostPort().substring(member.address().hostPort().indexOf('@') + 1);
  }
}
