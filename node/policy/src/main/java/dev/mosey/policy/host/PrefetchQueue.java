package dev.mosey.policy.host;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Holds guests that were accepted before a slot was free. With very short tasks, slots would
 * otherwise be idle for most of the time, waiting for the round trip to the home. Prefetched guests
 * start in arrival order, and return to their home if no slot becomes free in time.
 *
 * <p>The queue holds as much work as the slots complete in {@link
 * HostPolicySettings#prefetchMillis}, based on an exponential moving average of run times. A
 * timeout shows that the running tasks take longer than that, and stops prefetching until the next
 * task finishes.
 */
final class PrefetchQueue {
  private static final double SMOOTHING_FACTOR = 0.125;

  /** A longer preparation, such as starting a mount, does not recur for later tasks. */
  private static final long PREPARATION_MILLIS_MAX = 100;

  /** An unknown run time counts as infinite, which disables prefetching. */
  private static final double UNKNOWN = Double.POSITIVE_INFINITY;

  private final Map<ProcessId, Integer> queuedGuests;

  /** When each guest that has left the queue got its slot, in epoch milliseconds. */
  private final Map<ProcessId, Long> dequeuedAtMillis = new HashMap<>();

  private double meanRunTimeMillis;
  private long lastExitEpochMillis;

  /** Creates an empty queue with no run time estimate. */
  PrefetchQueue() {
    this(new LinkedHashMap<>(), UNKNOWN);
  }

  private PrefetchQueue(Map<ProcessId, Integer> queuedGuests, double meanRunTimeMillis) {
    this.queuedGuests = queuedGuests;
    this.meanRunTimeMillis = meanRunTimeMillis;
  }

  PrefetchQueue copy() {
    PrefetchQueue copy = new PrefetchQueue(new LinkedHashMap<>(queuedGuests), meanRunTimeMillis);
    copy.lastExitEpochMillis = lastExitEpochMillis;
    copy.dequeuedAtMillis.putAll(dequeuedAtMillis);
    return copy;
  }

  boolean isEmpty() {
    return queuedGuests.isEmpty();
  }

  /**
   * Adds the time for which a finished guest held its slot to the average. Entering a mount can
   * take much longer than the program itself.
   */
  void recordRunTime(Guest guest, long exitEpochMillis) {
    long preparingSinceMillis =
        Math.max(guest.arrivedAtMillis(), guest.startedAtMillis() - PREPARATION_MILLIS_MAX);
    long startEpochMillis = dequeuedAtMillis.getOrDefault(guest.id(), preparingSinceMillis);
    lastExitEpochMillis = exitEpochMillis;
    double sampleMillis = Math.max(1, exitEpochMillis - startEpochMillis);
    meanRunTimeMillis =
        meanRunTimeMillis == UNKNOWN
            ? sampleMillis
            : meanRunTimeMillis + SMOOTHING_FACTOR * (sampleMillis - meanRunTimeMillis);
  }

  /**
   * True if a queued guest should return to its home. It stays while short tasks keep finishing,
   * because it would only join another queue.
   */
  boolean hasTimedOut(Guest guest, HostTransition transition) {
    HostPolicySettings settings = transition.table.settings;
    long nowMillis = transition.now.epochMillis();
    boolean isAdvancing =
        Math.abs(nowMillis - lastExitEpochMillis) < settings.prefetchMillis()
            && queuedWorkMillis(transition.table.capacity) < settings.prefetchTimeoutMillis();
    return !isAdvancing && nowMillis - guest.arrivedAtMillis() >= settings.prefetchTimeoutMillis();
  }

  /** Returns how long the queued guests keep the slots busy. Not finite without an estimate. */
  double queuedWorkMillis(Capacity capacity) {
    return queuedGuests.size() * meanRunTimeMillis / capacity.slots();
  }

  void onSlotReleased(ProcessId id) {
    dequeuedAtMillis.remove(id);
  }

  /** Discards the run time estimate, which stops prefetching. */
  void resetEstimate() {
    meanRunTimeMillis = UNKNOWN;
  }

  /** Returns how many more guests the host offers to prefetch. */
  int remainingCapacity(Capacity capacity, HostPolicySettings settings) {
    return Math.max(0, targetSize(capacity, settings) - queuedGuests.size());
  }

  /** Allows twice the target size, which may have shrunk since the host made its offer. */
  boolean canAccept(Capacity capacity, HostPolicySettings settings) {
    return queuedGuests.size()
        < Math.min(2 * targetSize(capacity, settings), settings.prefetchMax());
  }

  private int targetSize(Capacity capacity, HostPolicySettings settings) {
    double size = capacity.slots() * settings.prefetchMillis() / meanRunTimeMillis;
    return (int) Math.min(size, settings.prefetchMax());
  }

  /** Appends a guest that was just added to the table in phase QUEUED. */
  void add(Guest guest) {
    queuedGuests.put(guest.id(), guest.incarnation());
  }

  /**
   * Starts queued guests in order while there is capacity, and drops entries that are no longer
   * queued.
   */
  void startQueuedGuests(HostTransition transition) {
    GuestTable table = transition.table;
    for (Iterator<Map.Entry<ProcessId, Integer>> iterator = queuedGuests.entrySet().iterator();
        iterator.hasNext(); ) {
      Map.Entry<ProcessId, Integer> entry = iterator.next();
      Guest guest = table.guest(entry.getKey(), entry.getValue());
      if (guest == null || guest.phase() != Guest.Phase.QUEUED) {
        iterator.remove();
      } else if (!table.admits(guest.id().home())) {
        iterator.remove();
        String reason = table.self.node() + " is not accepting guests";
        transition.refuse(guest.toBuilder(), RefusalCode.BLOCKED, reason);
      } else if (table.failures.isActive()) {
        iterator.remove();
        transition.refuse(
            guest.toBuilder(), RefusalCode.FULL, "tasks keep failing on " + table.self.node());
      } else if (!table.hasCapacity(guest.spec())) {
        return;
      } else {
        iterator.remove();
        dequeuedAtMillis.put(guest.id(), transition.now.epochMillis());
        transition.tryStart(transition.put(guest.toBuilder().phase(Guest.Phase.PREPARING)));
      }
    }
  }
}
