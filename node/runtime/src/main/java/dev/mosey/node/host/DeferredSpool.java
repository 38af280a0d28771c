package dev.mosey.node.host;

import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Delays spool writes briefly. A reachable home records an exit within milliseconds, and then
 * nothing has to be written. If the daemon dies during the delay, the home finds the task missing
 * and reruns it, which is safe because the earlier attempt is no longer running.
 */
final class DeferredSpool {
  private static final long WAIT_MILLIS = 1_000;

  private final HostStateStore memory;
  private final Map<Key, Waiting> waiting = new LinkedHashMap<>();

  private record Key(ProcessId id, int incarnation) {}

  private record Waiting(Guest guest, long sinceMillis) {}

  DeferredSpool(HostStateStore memory) {
    this.memory = memory;
  }

  void put(Guest guest, long nowMillis) {
    Key key = new Key(guest.id(), guest.incarnation());
    Waiting before = waiting.remove(key);
    waiting.put(key, new Waiting(guest, before == null ? nowMillis : before.sinceMillis()));
  }

  void drop(ProcessId id, int incarnation) {
    waiting.remove(new Key(id, incarnation));
    memory.drop(id, incarnation);
  }

  /** Removes and returns the guests whose delay has elapsed. */
  List<Guest> due(long nowMillis) {
    List<Guest> due = new ArrayList<>(0);
    waiting
        .values()
        .removeIf(
            each -> {
              boolean over = nowMillis - each.sinceMillis() >= WAIT_MILLIS;
              if (over) {
                due.add(each.guest());
              }
              return over;
            });
    return due;
  }
}
