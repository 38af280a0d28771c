package dev.mosey.policy.host;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;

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

  private final SequencedMap<ProcessId, Integer> queuedGuests;

  /** When each guest that has left the queue got its slot, in epoch milliseconds. */
  private final Map<ProcessId, Long> dequeuedAtMillis = new HashMap<>();

  private double meanRunTimeMillis;
  private long lastExitEpochMillis;

  /** Creates an empty queue with no run time estimate. */
  PrefetchQueue() {
    this(new LinkedHashMap<>(), UNKNOWN);
  }

  private PrefetchQueue(SequencedMap<ProcessId, Integer> queuedGuests, double meanRunTimeMillis) {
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
    long startEpochMillis =
        guest.phase() == Guest.Phase.BATCHED
            ? guest.startedAtMillis()
            : dequeuedAtMillis.getOrDefault(guest.id(), preparingSinceMillis);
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
            && queuedWorkMillis(transition.table) < settings.prefetchTimeoutMillis();
    return !isAdvancing && nowMillis - guest.arrivedAtMillis() >= settings.prefetchTimeoutMillis();
  }

  /** Returns how long the queued guests keep the slots busy. Not finite without an estimate. */
  double queuedWorkMillis(GuestTable table) {
    // A running batch is half done on average.
    return (queuedGuests.size() + table.batchedCount() / 2)
        * meanRunTimeMillis
        / table.capacity.slots();
  }

  void onSlotReleased(ProcessId id) {
    dequeuedAtMillis.remove(id);
  }

  /** Discards the run time estimate, which stops prefetching. */
  void resetEstimate() {
    meanRunTimeMillis = UNKNOWN;
  }

  /** Returns how many more guests the host offers to prefetch. */
  int remainingCapacity(GuestTable table) {
    return Math.max(0, targetSize(table, table.batchedCount()) - queuedGuests.size());
  }

  /**
   * Allows twice the target size, which may have shrunk since the host made its offer. Guests that
   * are about to form a batch wait here although a slot is free.
   */
  boolean canAccept(GuestTable table, JobSpec spec) {
    int sizeMax =
        Math.min(2 * targetSize(table, /* batchedCount= */ 0), table.settings.prefetchMax());
    return queuedGuests.size() < sizeMax + (table.hasCapacity(spec) ? table.freeSlots() : 0);
  }

  /** Tasks in lanes count as prefetched work, so that lanes add nothing to another job's wait. */
  private int targetSize(GuestTable table, int batchedCount) {
    double size = table.capacity.slots() * table.settings.prefetchMillis() / meanRunTimeMillis;
    return (int) Math.clamp(size - batchedCount, 0, table.settings.prefetchMax());
  }

  /** Takes back a guest that a lane has not started. */
  void addFirst(Guest guest) {
    queuedGuests.putFirst(guest.id(), guest.incarnation());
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
    for (Guest guest = peek(table); guest != null; guest = peek(table)) {
      if (!table.admits(guest.id().home())) {
        String reason = table.self.node() + " is not accepting guests";
        transition.refuse(guest.toBuilder(), RefusalCode.BLOCKED, reason);
      } else if (table.failures.isActive()) {
        transition.refuse(
            guest.toBuilder(), RefusalCode.FULL, "tasks keep failing on " + table.self.node());
      } else if (!table.hasCapacity(guest.spec())) {
        return;
      } else {
        start(guest, transition);
      }
    }
  }

  private Guest peek(GuestTable table) {
    for (; !queuedGuests.isEmpty(); queuedGuests.pollFirstEntry()) {
      Map.Entry<ProcessId, Integer> entry = queuedGuests.firstEntry();
      Guest guest = table.guest(entry.getKey(), entry.getValue());
      if (guest != null && guest.phase() == Guest.Phase.QUEUED) {
        return guest;
      }
    }
    return null;
  }

  private void start(Guest first, HostTransition transition) {
    GuestTable table = transition.table;
    Batches batches = new Batches(transition);
    // Each slot gets a share of the queue.
    int size =
        Math.min(
            batches.sizeLimit(first),
            Math.ceilDiv(queuedGuests.size(), Math.max(1, table.capacity.slots())));
    queuedGuests.pollFirstEntry();
    if (size == 0) {
      dequeuedAtMillis.put(first.id(), transition.now.epochMillis());
      transition.tryStart(transition.put(first.toBuilder().phase(Guest.Phase.PREPARING)));
      return;
    }
    List<Guest> batch = new ArrayList<>(List.of(first));
    for (Guest next = peek(table);
        batch.size() < size && next != null && batches.canJoin(first, next);
        next = peek(table)) {
      batch.add(next);
      queuedGuests.pollFirstEntry();
    }
    batches.start(batch);
  }
}
