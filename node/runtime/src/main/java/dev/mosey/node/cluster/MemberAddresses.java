package dev.mosey.node.cluster;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.TimeFactor;
import java.util.HashMap;
import java.util.Map;

/**
 * The addresses to which the transport sends. A former member's address stays valid for a minute,
 * so that leases are renewed while either end leaves one group to join another. Immutable.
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
    updated.values().removeIf(entry -> entry.untilMillis() <= nowMillis);
    updated.replaceAll(
        (_, entry) ->
            new Entry(entry.address(), Math.min(entry.untilMillis(), nowMillis + RETAINED_MILLIS)));
    members.forEach((name, address) -> updated.put(name, new Entry(address, Long.MAX_VALUE)));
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
