package dev.mosey.node.cluster;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.HashSet;
import java.util.Set;
import java.util.TreeSet;

/** Builds this node's hello messages and interprets those of its peers. Confined to one actor. */
final class HelloExchange {
  /**
   * The capability to serve streams on the cluster port, on connections that start with {@code
   * StreamEndpoint.MARK}.
   */
  static final String ONE_PORT = "one-port";

  /** A hello lists at most this many members, lowest names first, and only counts the rest. */
  private static final int MEMBERS_NAMED = 500;

  private final MembershipDependencies wiring;
  private final Set<HostId> older = new HashSet<>();
  private String streamAddress = "";

  HelloExchange(MembershipDependencies wiring) {
    this.wiring = wiring;
  }

  /**
   * Builds a hello.
   *
   * @param to the recipient, or null if unknown
   * @param inCluster true if this node is a member
   * @param known the current members, or the remembered ones before joining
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
   * Records the sender if it runs the first release, and opens the dedicated stream port that such
   * nodes need.
   *
   * @return true if the sender needs a new hello with that port, because its message was a reply
   *     and will not be answered
   */
  boolean isNewsFor(HostId from, Hello hello) {
    if (hello.capabilities().contains(ONE_PORT) || !older.add(from)) {
      return false;
    }
    streamAddress = wiring.streamAddress().get();
    return hello.answer();
  }

  /**
   * True if this node must leave its cluster and join the sender's. A partition followed by
   * premature downing can leave two clusters with the same key. The smaller one yields; on a tie,
   * the one whose lowest name is higher. Both sides reach the same result.
   *
   * @param mine the members of this node's cluster, which do not include the sender
   */
  static boolean mustGiveWay(NodeName self, Set<NodeName> mine, Hello hello) {
    Set<NodeName> theirs = hello.members();
    boolean countsMe = hello.knowsYou() == null ? theirs.contains(self) : hello.knowsYou();
    // If they list this node, they mean an earlier session, which their failure detector will
    // remove.
    if (theirs.isEmpty() || countsMe) {
      return false;
    }
    int size = Math.max(theirs.size(), hello.size());
    boolean higher = new TreeSet<>(mine).first().compareTo(new TreeSet<>(theirs).first()) > 0;
    return mine.size() < size || mine.size() == size && higher;
  }
}
