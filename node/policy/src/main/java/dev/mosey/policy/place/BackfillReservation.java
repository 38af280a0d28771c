package dev.mosey.policy.place;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.protocol.id.JobId;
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
  /**
   * Uses only values that all hosts receive alike. If hosts ranked multi-node jobs differently, two
   * jobs could each hold a host for which the other waits.
   */
  private static final Comparator<RoomWish> JOINT_ORDER =
      Comparator.comparingInt(RoomWish::priority)
          .thenComparingDouble(request -> request.joint().usage())
          .thenComparingLong(request -> request.joint().sinceMillis())
          .thenComparing(RoomWish::job);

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

    RoomWish asOf(long nowMillis) {
      RoomWish.Joint joint = request.joint();
      return new RoomWish(
          request.job(),
          request.request(),
          request.priority(),
          nowMillis - pendingSinceMillis(),
          request.user(),
          joint == null
              ? null
              : new RoomWish.Joint(
                  joint.usage(),
                  joint.sinceMillis(),
                  joint.startsInMillis() - (nowMillis - receivedAtMillis)));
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
   * @return true if the job that holds the reservation has changed, or is the multi-node job of
   *     this request
   */
  public boolean setRequest(NodeName home, RoomWish request, long nowMillis) {
    Optional<RoomWish> previous = activeRequest(nowMillis);
    if (request == null) {
      requestsByHome.remove(home);
    } else {
      requestsByHome.put(home, new RequestEntry(request, nowMillis));
    }
    Optional<JobId> job = activeRequest(nowMillis).map(RoomWish::job);
    return !job.equals(previous.map(RoomWish::job))
        || (request != null && request.joint() != null && job.equals(Optional.of(request.job())));
  }

  /** Returns the request that currently holds the reservation. */
  public Optional<RoomWish> activeRequest(long nowMillis) {
    requestsByHome.values().removeIf(entry -> nowMillis - entry.receivedAtMillis() > expiryMillis);
    RoomWish firstJoint =
        requestsByHome.values().stream()
            .map(RequestEntry::request)
            .filter(request -> request.joint() != null)
            .min(JOINT_ORDER)
            .orElse(null);
    return requestsByHome.values().stream()
        .filter(entry -> entry.request().joint() == null || entry.request().equals(firstJoint))
        .min(
            Comparator.comparingInt((RequestEntry entry) -> entry.request().priority())
                .thenComparing(entry -> !isCommitted(entry.request()))
                .thenComparingDouble(entry -> usage.usageOf(entry.request().user()))
                .thenComparingLong(RequestEntry::pendingSinceMillis)
                .thenComparing(entry -> entry.request().job().toString()))
        .map(entry -> entry.asOf(nowMillis));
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
    // A multi-node job also keeps capacity idle where it already fits.
    if (capacity.canFit(request.request()) ? request.joint() != null : capacityHasGrown) {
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
    long slackMillis =
        request.joint() == null || startsInMillis == KeptRoom.UNKNOWN
            ? 0
            : Math.max(0, request.joint().startsInMillis() - startsInMillis);
    return new Offer(
        free.least(freeAtStart.minus(requestedResources)),
        Math.max(0, Math.min(slots, slotsAtStart - 1)),
        new KeptRoom(
            request.job(),
            request.waitedMillis(),
            free,
            slots,
            startsInMillis + slackMillis,
            slackMillis));
  }
}
