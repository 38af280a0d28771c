package dev.mosey.node.cluster;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.HashSet;
import java.util.Set;
import java.util.TreeSet;

/** What a node says of itself, and reads of the others' sayings. A plain object of one actor. */
final class HelloExchange {
  /**
   * A capability: its streams are at its port between nodes, behind {@code StreamEndpoint.MARK}.
   */
  static final String ONE_PORT = "one-port";

  /** So many members are named at most, the lowest names; the others are counted. */
  private static final int MEMBERS_NAMED = 500;

  private final MembershipDependencies wiring;
  private final Set<HostId> older = new HashSet<>();
  private String streamAddress = "";

  HelloExchange(MembershipDependencies wiring) {
    this.wiring = wiring;
  }

  /**
   * A hello.
   *
   * @param to for whom, null when that is not known
   * @param inCluster whether this node is a member
   * @param known the members, or those remembered
   */
  Hello hello(
      NodeName to,
      boolean inCluster,
      Set<NodeName> known,
      long knock,
      NodeName supports,
      Reason refusal,
      boolean answer) {
    Set<NodeName> named = known;
    if (known.size() > MEMBERS_NAMED) {
      named = new HashSet<>(new TreeSet<>(known).stream().limit(MEMBERS_NAMED).toList());
    }
    return new Hello(
        wiring.books(),
        NodeAdmission.PROTOCOL,
        wiring.capabilities(),
        wiring.settings().digest(),
        inCluster,
        named,
        wiring.httpUrl(),
        streamAddress,
        knock,
        supports,
        Reason.textOf(refusal),
        answer,
        known.size(),
        to == null ? null : known.contains(to),
        Reason.causeOf(refusal));
  }

  /**
   * Takes note of who speaks. A node of the first release wants a port for streams alone: it is
   * opened when the first one is met.
   *
   * @return whether this one must be told now, because it has not asked
   */
  boolean isNewsFor(HostId from, Hello hello) {
    if (hello.capabilities().contains(ONE_PORT) || !older.add(from)) {
      return false;
    }
    streamAddress = wiring.streamAddress().get();
    return hello.answer();
  }

  /**
   * Two clusters with one key should never be; if they are, after a partition and hasty downing,
   * the smaller one gives way, and of equal ones that whose lowest name is higher. Both sides see
   * it alike.
   *
   * @param mine the members of this node's cluster; the other is none
   */
  static boolean mustGiveWay(NodeName self, Set<NodeName> mine, Hello hello) {
    Set<NodeName> theirs = hello.members();
    boolean countsMe = hello.knowsYou() == null ? theirs.contains(self) : hello.knowsYou();
    // If so, with a past life of this node; their failure detector will find out.
    if (theirs.isEmpty() || countsMe) {
      return false;
    }
    int size = Math.max(theirs.size(), hello.size());
    boolean higher = new TreeSet<>(mine).first().compareTo(new TreeSet<>(theirs).first()) > 0;
    return mine.size() < size || mine.size() == size && higher;
  }
}
