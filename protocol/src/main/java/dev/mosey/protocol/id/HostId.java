package dev.mosey.protocol.id;

/**
 * Identifies one session of a host's daemon. A task placed on an earlier session no longer runs
 * there, because a daemon terminates the previous session's tasks before starting a new one. This
 * holds only per machine: another machine may have used the name before (see {@code Report}).
 *
 * @param node the host's name
 * @param session increases with every start of a daemon of that name, even with an empty data
 *     directory
 */
public record HostId(NodeName node, long session) implements Comparable<HostId> {
  @Override
  public int compareTo(HostId other) {
    int byName = node.compareTo(other.node);
    return byName != 0 ? byName : Long.compare(session, other.session);
  }

  @Override
  public String toString() {
    return node + "#" + session;
  }
}
