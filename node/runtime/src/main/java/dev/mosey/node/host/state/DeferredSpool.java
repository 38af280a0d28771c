package dev.mosey.node.host.state;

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
public final class DeferredSpool {
  private static final long DELAY_MILLIS = 1_000;

  private final HostStateStore stateStore;
  private final Map<Key, PendingWrite> pendingWrites = new LinkedHashMap<>();

  private record Key(ProcessId id, int incarnation) {}

  private record PendingWrite(Guest guest, long sinceMillis) {}

  public DeferredSpool(HostStateStore stateStore) {
    this.stateStore = stateStore;
  }

  public void put(Guest guest, long nowMillis) {
    Key key = new Key(guest.id(), guest.incarnation());
    PendingWrite previous = pendingWrites.remove(key);
    pendingWrites.put(
        key, new PendingWrite(guest, previous == null ? nowMillis : previous.sinceMillis()));
  }

  public void drop(ProcessId id, int incarnation) {
    pendingWrites.remove(new Key(id, incarnation));
    stateStore.drop(id, incarnation);
  }

  /** Removes and returns the guests whose delay has elapsed. */
  public List<Guest> takeDue(long nowMillis) {
    List<Guest> dueGuests = new ArrayList<>(0);
    pendingWrites
        .values()
        .removeIf(write -> {
          boolean isDue = nowMillis - write.sinceMillis() >= DELAY_MILLIS;
          if (isDue) {
            dueGuests.add(write.guest());
          }
          return isDue;
        });
    return dueGuests;
  }
}
