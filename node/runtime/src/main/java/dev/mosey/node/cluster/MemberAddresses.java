package dev.mosey.node.cluster;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.TimeFactor;
import java.util.HashMap;
import java.util.Map;

/**
 * The addresses to which the transport sends. A former member's address stays valid until it has
 * been silent for a minute, so that leases are renewed while the two nodes are in different
 * clusters. Immutable.
 */
final class MemberAddresses {
  static final MemberAddresses EMPTY = new MemberAddresses(Map.of());

  private static final long RETAINED_MILLIS = TimeFactor.scale(60_000);

  private final Map<NodeName, Entry> entries;

  private record Entry(String address, long untilMillis) {}

  private MemberAddresses(Map<NodeName, Entry> entries) {
    this.entries = entries;
  }

  /** Returns the addresses after a change of membership. */
  MemberAddresses update(Map<NodeName, String> members, long nowMillis) {
    Map<NodeName, Entry> updated = new HashMap<>(entries);

    updated.replaceAll((_, entry) ->
        new Entry(entry.address(), Math.min(entry.untilMillis(), nowMillis + RETAINED_MILLIS)));
    members.forEach((name, address) -> updated.put(name, new Entry(address, Long.MAX_VALUE)));
    return new MemberAddresses(updated);
  }

  /** Returns the addresses after a message from a node at HOST:PORT. */
  MemberAddresses onMessage(NodeName sender, String address, long nowMillis) {
    Entry entry = entries.get(sender);
    long untilMillis = nowMillis + RETAINED_MILLIS;
    if (entry == null || !entry.address().equals(address) || entry.untilMillis() >= untilMillis) {
      return this;
    }
    Map<NodeName, Entry> updated = new HashMap<>(entries);
    updated.put(sender, new Entry(address, untilMillis));
    return new MemberAddresses(updated);
  }

  /** Returns a current member's HOST:PORT, or null. */
  String ofMember(NodeName name) {
    return ofRecentMember(name, Long.MAX_VALUE - 1);
  }

  /** Returns the HOST:PORT of a current or recent member, or null. */
  String ofRecentMember(NodeName name, long nowMillis) {
    Entry entry = entries.get(name);
    return entry != null && nowMillis < entry.untilMillis() ? entry.address() : null;
  }
}
