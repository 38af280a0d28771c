package dev.mosey.policy.place;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.RoomWish;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Decides for which job a host reserves capacity. Each home may request a reservation for its first
 * job that fits nowhere. The host grants one at a time, ordered by priority, then lowest fair-share
 * usage, then longest wait. Once freed capacity is held idle for a job, the reservation is
 * committed: no job of equal priority displaces it before it starts. Not thread-safe.
 */
public final class BackfillReservation {
  private final long expiryMillis;
  private final Map<NodeName, RequestEntry> requestsByHome = new TreeMap<>();
  private ClusterUsage usage = ClusterUsage.NONE;
  private FreeCapacity capacity = FreeCapacity.NONE;
  private boolean capacityHasGrown;
  private RoomWish committedRequest;

  private record RequestEntry(RoomWish request, long receivedAtMillis) {
    long pendingSinceMillis() {
      return receivedAtMillis - request.waitedMillis();
    }
  }

  /**
   * Creates an instance without reservation requests.
   *
   * @param expiryMillis the time after which a request expires unless it is renewed
   */
  public BackfillReservation(long expiryMillis) {
    this.expiryMillis = expiryMillis;
  }

  /**
   * Sets or withdraws a home's reservation request.
   *
   * @param request the request, or null to withdraw it
   * @return true if the job that holds the reservation has changed
   */
  public boolean setRequest(NodeName home, RoomWish request, long nowMillis) {
    Optional<RoomWish> previous = activeRequest(nowMillis);
    if (request == null) {
      requestsByHome.remove(home);
    } else {
      requestsByHome.put(home, new RequestEntry(request, nowMillis));
    }
    return !activeRequest(nowMillis).map(RoomWish::job).equals(previous.map(RoomWish::job));
  }

  /** Returns the request that currently holds the reservation. */
  public Optional<RoomWish> activeRequest(long nowMillis) {
    requestsByHome.values().removeIf(entry -> nowMillis - entry.receivedAtMillis() > expiryMillis);
    return requestsByHome.values().stream()
        .min(
            Comparator.comparingInt((RequestEntry entry) -> entry.request().priority())
                .thenComparing(entry -> !isCommitted(entry.request()))
                .thenComparingDouble(entry -> usage.usageOf(entry.request().user()))
                .thenComparingLong(RequestEntry::pendingSinceMillis)
                .thenComparing(entry -> entry.request().job().toString()))
        .map(
            entry ->
                new RoomWish(
                    entry.request().job(),
                    entry.request().request(),
                    entry.request().priority(),
                    nowMillis - entry.pendingSinceMillis(),
                    entry.request().user()));
  }

  /**
   * Updates free capacity and usage. A commitment ends when free capacity shrinks after the
   * reserved job became able to start.
   */
  void update(FreeCapacity newCapacity, ClusterUsage newUsage) {
    if (committedRequest != null
        && capacity.canFit(committedRequest.request())
        && capacity.exceeds(newCapacity)) {
      committedRequest = null;
    }
    capacityHasGrown =
        newCapacity.exceeds(capacity) || capacityHasGrown && !capacity.exceeds(newCapacity);
    capacity = newCapacity;
    usage = newUsage;
  }

  /**
   * Called when no home outranks the request. Commits to it if capacity has grown but is still too
   * small.
   */
  void commitIfAccumulating(RoomWish request) {
    if (capacityHasGrown && !capacity.canFit(request.request())) {
      committedRequest = request;
    }
  }

  boolean isCommitted(RoomWish request) {
    return committedRequest != null && committedRequest.job().equals(request.job());
  }

  /**
   * A task that runs on the host.
   *
   * @param request the task's reserved resources
   * @param endsInMillis the time until the task's time limit terminates it, or {@link
   *     KeptRoom#UNKNOWN} if it has no limit
   */
  public record RunningTask(Resources request, long endsInMillis) {
    /**
     * Describes a task that arrived at the given time. Both times must come from the same clock.
     */
    public static RunningTask of(JobSpec spec, long arrivedAtMillis, long nowMillis) {
      long limitMillis = spec.timeLimitMillis();
      long endMillis = arrivedAtMillis + limitMillis + spec.graceMillis();
      return new RunningTask(
          spec.resources(),
          limitMillis == 0 ? KeptRoom.UNKNOWN : Math.max(0, endMillis - nowMillis));
    }
  }

  /**
   * The capacity that the host offers to any job, outside the reservation.
   *
   * @param free the offered resources
   * @param slots the offered slots
   * @param reservation the reservation
   */
  public record Offer(Resources free, int slots, KeptRoom reservation) {
    /**
     * True if a task that fits on the host may backfill: it either fits outside the reservation or
     * finishes before the reserved job starts.
     */
    public boolean canBackfill(JobSpec spec) {
      return slots > 0 && spec.resources().fits(free)
          || OfferedCapacity.finishesBeforeReservation(reservation, spec);
    }
  }

  /**
   * Computes the capacity that other jobs may use indefinitely without delaying the reserved job.
   * If time limits determine when that job can start, this is the capacity left over at that time.
   * Otherwise, every resource that the job is still short of is reserved entirely.
   */
  public static Offer backfillOffer(
      RoomWish request, Resources free, int slots, List<RunningTask> runningTasks) {
    Resources requestedResources = request.request().consumable();
    Iterator<RunningTask> tasksByEndTime =
        runningTasks.stream()
            .filter(task -> task.endsInMillis() != KeptRoom.UNKNOWN)
            .sorted(Comparator.comparingLong(RunningTask::endsInMillis))
            .iterator();
    Resources freeAtStart = free;
    int slotsAtStart = slots;
    long startsInMillis = 0;
    while (slotsAtStart < 1 || !requestedResources.fits(freeAtStart)) {
      if (!tasksByEndTime.hasNext()) {
        startsInMillis = KeptRoom.UNKNOWN;
        freeAtStart = free;
        slotsAtStart = slots;
        break;
      }
      RunningTask nextToFinish = tasksByEndTime.next();
      freeAtStart = freeAtStart.plus(nextToFinish.request());
      slotsAtStart++;
      startsInMillis = nextToFinish.endsInMillis();
    }
    return new Offer(
        free.least(freeAtStart.minus(requestedResources)),
        Math.max(0, Math.min(slots, slotsAtStart - 1)),
        new KeptRoom(request.job(), request.waitedMillis(), free, slots, startsInMillis));
  }
}
