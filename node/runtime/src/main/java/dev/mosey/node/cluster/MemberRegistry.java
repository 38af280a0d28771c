package dev.mosey.node.cluster;

import dev.mosey.node.cluster.MemberFile.Remembered;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Hello;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.UniqueAddress;

/**
 * Holds one node's knowledge of its peers: the members reported by Pekko, their latest hellos, and
 * the members remembered from earlier. Confined to the {@link Membership} actor.
 */
final class MemberRegistry {
  private static final Set<MemberStatus> PRESENT =
      Set.of(MemberStatus.up(), MemberStatus.weaklyUp(), MemberStatus.leaving());

  private final NodeName self;
  private final Map<UniqueAddress, Member> members = new HashMap<>();
  private final Set<UniqueAddress> unreachable = new HashSet<>();
  private final Map<NodeName, Said> said = new HashMap<>();
  private final Map<NodeName, Remembered> remembered = new TreeMap<>();
  private final Map<NodeName, Long> awaySince = new HashMap<>();

  /** A cache of the members by name; null when invalidated. */
  private Map<NodeName, Member> named;

  /** A hello with its sender's session and address. */
  record Said(HostId from, String address, Hello hello) {}

  MemberRegistry(NodeName self, List<Remembered> remembered) {
    this.self = self;
    remembered.forEach(each -> this.remembered.put(each.name(), each));
    this.remembered.remove(self);
  }

  /** Adds or removes a member according to its status. */
  void member(Member member) {
    named = null;
    if (PRESENT.contains(member.status())) {
      members.put(member.uniqueAddress(), member);
    } else {
      members.remove(member.uniqueAddress());
      unreachable.remove(member.uniqueAddress());
    }
  }

  void reachable(Member member, boolean answers) {
    named = null;
    if (answers) {
      unreachable.remove(member.uniqueAddress());
    } else {
      unreachable.add(member.uniqueAddress());
    }
  }

  /**
   * Records a hello. Returns false, and ignores the hello, if a later session of the sender is
   * already known.
   */
  boolean said(Said hello) {
    Said before = said.get(hello.from().node());
    if (before != null && before.from().session() > hello.from().session()) {
      return false;
    }
    said.put(hello.from().node(), hello);
    return true;
  }

  /**
   * Adds the reachable members to the known members. An unreachable member was either added earlier
   * or has been deliberately forgotten.
   */
  void rememberMembers() {
    byName()
        .forEach(
            (name, member) -> {
              if (!unreachable.contains(member.uniqueAddress())) {
                String store = PekkoConfig.storeIn(member.getRoles());
                remembered.put(name, new Remembered(name, addressOf(member), store));
              }
            });
    remembered.remove(self);
  }

  void forget(NodeName name) {
    remembered.remove(name);
    said.remove(name);
  }

  /** Returns all nodes that were met and not forgotten, excluding this node. */
  Map<NodeName, Remembered> remembered() {
    return remembered;
  }

  /** True if exactly this actor system instance is a member. */
  boolean has(UniqueAddress address) {
    return members.containsKey(address);
  }

  /** Returns the names of the members, including this node. */
  Set<NodeName> memberNames() {
    return byName().keySet();
  }

  /** Returns the store id of each member's job records. */
  Map<NodeName, String> stores() {
    Map<NodeName, String> stores = new HashMap<>();
    byName().forEach((name, member) -> stores.put(name, PekkoConfig.storeIn(member.getRoles())));
    return stores;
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
  List<Member> elsewhere(NodeName name, String address) {
    List<Member> others = new ArrayList<>();
    for (Member member : members.values()) {
      if (name.value().equals(PekkoConfig.nameIn(member.getRoles()))
          && !addressOf(member).equals(address)) {
        others.add(member);
      }
    }
    return others;
  }

  /** Returns the members that have not sent a hello from their current address. */
  Map<NodeName, String> silent() {
    Map<NodeName, String> silent = addresses();
    silent
        .entrySet()
        .removeIf(
            each -> {
              Said last = said.get(each.getKey());
              return last != null && last.address().equals(each.getValue());
            });
    return silent;
  }

  /** Returns the name of the known member at HOST:PORT, or null. */
  NodeName at(String address) {
    return remembered.values().stream()
        .filter(each -> each.address().equals(address))
        .map(Remembered::name)
        .findFirst()
        .orElse(null);
  }

  /** Returns the unreachable members and the former members, keyed by HOST:PORT. */
  Map<String, NodeName> outOfReach() {
    Map<String, NodeName> away = new TreeMap<>();
    Map<NodeName, Member> present = byName();
    remembered.forEach(
        (name, each) -> {
          Member member = present.get(name);
          if (member == null || unreachable.contains(member.uniqueAddress())) {
            away.put(each.address(), name);
          }
        });
    return away;
  }

  /** Returns the HTTP URL from the node's latest hello, or null. */
  String httpOf(NodeName name) {
    Said last = said.get(name);
    return last == null ? null : last.hello().httpUrl();
  }

  /** Adds a node from outside this cluster to the known members. */
  void remember(NodeName name, String address, Hello hello) {
    remembered.put(name, new Remembered(name, address, hello.books().storeId()));
  }

  MembershipView view(boolean member, long nowMillis, List<Reason> blocked) {
    Map<NodeName, MembershipView.Node> nodes = new TreeMap<>();
    Map<NodeName, Member> present = byName();
    Set<NodeName> names = new HashSet<>(remembered.keySet());
    names.addAll(present.keySet());
    for (NodeName name : names) {
      Member found = present.get(name);
      boolean answers = found != null && !unreachable.contains(found.uniqueAddress());
      if (answers) {
        awaySince.remove(name);
      } else {
        awaySince.putIfAbsent(name, nowMillis);
      }
      String address = found == null ? remembered.get(name).address() : addressOf(found);
      Said last = said.get(name);
      nodes.put(
          name,
          new MembershipView.Node(
              name,
              address,
              found != null,
              answers,
              awaySince.getOrDefault(name, 0L),
              last == null ? null : last.hello(),
              found != null && found.hasRole(NodeSettings.HOME),
              found == null ? Resources.NONE : PekkoConfig.hasIn(found.getRoles())));
    }
    awaySince.keySet().retainAll(names);
    return new MembershipView(self, member, nodes, blocked);
  }

  /**
   * Returns the members by name. Of two with the same name, prefers the reachable one, then the
   * younger; the other is stale.
   */
  private Map<NodeName, Member> byName() {
    if (named == null) {
      named = new TreeMap<>();
      for (Member member : members.values()) {
        String name = PekkoConfig.nameIn(member.getRoles());
        if (name != null) {
          named.merge(NodeName.of(name), member, this::better);
        }
      }
    }
    return named;
  }

  private Member better(Member one, Member other) {
    boolean oneAnswers = !unreachable.contains(one.uniqueAddress());
    boolean otherAnswers = !unreachable.contains(other.uniqueAddress());
    if (oneAnswers != otherAnswers) {
      return oneAnswers ? one : other;
    }
    return one.isOlderThan(other) ? other : one;
  }

  private static String addressOf(Member member) {
    return member.address().hostPort().substring(member.address().hostPort().indexOf('@') + 1);
  }
}
