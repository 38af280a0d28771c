package dev.mosey.policy.host;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Holds guests that were accepted before a slot was free. With very short tasks, slots would
 * otherwise be idle for most of the time, waiting for the round trip to the home. Prefetched guests
 * start in arrival order, and return to their home if no slot becomes free in time.
 *
 * <p>The queue holds as much work as the slots complete in {@link GuestsSettings#aheadMillis},
 * based on an exponential moving average of run times. A timeout shows that the running tasks take
 * longer than that, and stops prefetching until the next task finishes.
 */
final class PrefetchQueue {
  private static final double NEWEST = 0.125;

  /** An unknown run time counts as infinite, which disables prefetching. */
  private static final double UNKNOWN = Double.POSITIVE_INFINITY;

  private final Map<ProcessId, Integer> waiting;
  private double meanMillis;

  /** Creates an empty queue with no run time estimate. */
  PrefetchQueue() {
    this(new LinkedHashMap<>(), UNKNOWN);
  }

  private PrefetchQueue(Map<ProcessId, Integer> waiting, double meanMillis) {
    this.waiting = waiting;
    this.meanMillis = meanMillis;
  }

  PrefetchQueue copy() {
    return new PrefetchQueue(new LinkedHashMap<>(waiting), meanMillis);
  }

  boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** Adds the run time of a finished guest to the average. */
  void ran(long millis) {
    double took = Math.max(1, millis);
    meanMillis = meanMillis == UNKNOWN ? took : meanMillis + NEWEST * (took - meanMillis);
  }

  /** Discards the run time estimate after a prefetched guest has timed out. */
  void waitedInVain() {
    meanMillis = UNKNOWN;
  }

  /** Returns how many more guests can be prefetched. */
  int free(Capacity capacity, GuestsSettings settings) {
    double most = capacity.slots() * settings.aheadMillis() / meanMillis;
    return Math.max(0, (int) Math.min(most, settings.aheadMax()) - waiting.size());
  }

  /** Appends a guest that was just added to the table in phase QUEUED. */
  void add(Guest guest) {
    waiting.put(guest.id(), guest.incarnation());
  }

  /**
   * Starts queued guests in order while there is capacity, and drops entries that are no longer
   * queued.
   */
  void next(HostTransition handling) {
    GuestTable table = handling.table;
    for (Iterator<Map.Entry<ProcessId, Integer>> each = waiting.entrySet().iterator();
        each.hasNext(); ) {
      Map.Entry<ProcessId, Integer> first = each.next();
      Guest guest = table.guest(first.getKey(), first.getValue());
      if (guest == null || guest.phase() != Guest.Phase.QUEUED) {
        each.remove();
      } else if (!table.admits(guest.id().home())) {
        each.remove();
        String why = table.self.node() + " is not accepting guests";
        handling.refuse(GuestBuilder.of(guest), RefusalCode.BLOCKED, why);
      } else if (!table.hasRoom(guest.spec())) {
        return;
      } else {
        each.remove();
        GuestBuilder draft = GuestBuilder.of(guest);
        draft.phase = Guest.Phase.PREPARING;
        handling.tryStart(handling.put(draft));
      }
    }
  }
}
