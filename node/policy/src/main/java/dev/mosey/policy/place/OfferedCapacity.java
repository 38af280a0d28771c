package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.RoomWish;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The capacity that a home may currently use on one host.
 *
 * @param state the host's state from the load table
 * @param slots the offered slots
 * @param free the offered resources
 * @param prefetchSlots the number of additional tasks that the host prefetches because its tasks
 *     are very short
 * @param reservation the host's reservation, or null
 */
public record OfferedCapacity(
    NodeState state, int slots, Resources free, int prefetchSlots, KeptRoom reservation) {
  /** Creates the capacity of a host without a reservation. */
  public OfferedCapacity(NodeState state, int slots, Resources free, int prefetchSlots) {
    this(state, slots, free, prefetchSlots, null);
  }

  /** Returns how many tasks with this request fit outside the reservation. */
  public int fitCount(Resources request) {
    return fitCount(request, slots, free);
  }

  /** Returns how many tasks of the job fit, including reserved capacity that the job may use. */
  int fitCount(JobId job, JobSpec spec) {
    return canUseReservation(reservation, job, spec)
        ? fitCount(spec.resources(), reservation.slots(), reservation.free())
        : fitCount(spec.resources());
  }

  /** Returns how many tasks would fit if there were no reservation. */
  int fitCountIgnoringReservation(Resources request) {
    return reservation == null
        ? fitCount(request)
        : fitCount(request, reservation.slots(), reservation.free());
  }

  private int fitCount(Resources request, int slots, Resources free) {
    double count = state.breaksExclusivity(request, free) ? 0 : slots;
    for (Map.Entry<String, Double> amount : state.sized(request).amounts().entrySet()) {
      if (amount.getValue() > 0) {
        double available = state.availableFrom(amount.getKey(), free);
        count = Math.min(count, Math.floor(available / amount.getValue() + 1e-9));
      }
    }
    return (int) Math.max(0, count);
  }

  /** True if the job holds the reservation or will finish before the reserved job starts. */
  static boolean canUseReservation(KeptRoom reservation, JobId job, JobSpec spec) {
    return reservation != null
        && (reservation.job().equals(job) || finishesBeforeReservation(reservation, spec));
  }

  /** True if the job's time limit and grace period end before the reserved job starts. */
  static boolean finishesBeforeReservation(KeptRoom reservation, JobSpec spec) {
    return spec.timeLimitMillis() > 0
        && spec.timeLimitMillis() + spec.graceMillis() <= reservation.startsInMillis();
  }

  /** Returns a copy with a reservation for the job, covering all of each resource that is short. */
  OfferedCapacity withReservationFor(QueueHead head, Resources share) {
    RoomWish request = new RoomWish(head.id(), share, head.priority(), 0);
    BackfillReservation.Offer offer =
        BackfillReservation.backfillOffer(request, free, slots, List.of());
    return new OfferedCapacity(state, offer.slots(), offer.free(), 0, offer.reservation());
  }

  /** Returns when this host's reservation for the job will be free, if it has one and knows. */
  public OptionalLong readyInMillis(JobId job) {
    return isReservedFor(job) && reservation.startsInMillis() != KeptRoom.UNKNOWN
        ? OptionalLong.of(Math.max(0, reservation.startsInMillis() - reservation.slackMillis()))
        : OptionalLong.empty();
  }

  /** True if the host reserves capacity for the job. */
  boolean isReservedFor(JobId job) {
    return reservation != null && reservation.job().equals(job);
  }

  /** Returns the offered amount of a resource. Memory is capped at the measured free memory. */
  double available(String resource) {
    return state.availableFrom(resource, free);
  }

  /**
   * Returns how many tasks with this request may be prefetched. Tasks that need more than a plain
   * slot are never prefetched, because they might have to wait for several tasks to finish. The
   * caller checks the host's labels.
   */
  int prefetchCount(Resources request) {
    return ReservationRequests.fitsAnySlot(request) && !state.runsExclusiveTask()
        ? prefetchSlots
        : 0;
  }

  /** Returns the capacity that remains after placing tasks of the job. */
  OfferedCapacity afterPlacing(JobId job, JobSpec spec, int taskCount) {
    Resources request = state.sized(spec.resources()).times(taskCount);
    NodeState newState = state.withArrivals(spec.resources(), taskCount);
    int remainingPrefetch = prefetchSlots - Math.max(0, taskCount - slots);
    if (reservation == null) {
      return new OfferedCapacity(
          newState, Math.max(0, slots - taskCount), free.minus(request), remainingPrefetch);
    }
    Resources totalFree = reservation.free().minus(request);
    int totalSlots = Math.max(0, reservation.slots() - taskCount);
    if (isReservedFor(job)) {
      return new OfferedCapacity(newState, totalSlots, totalFree, remainingPrefetch);
    }
    boolean canBackfill = canUseReservation(reservation, job, spec);
    return new OfferedCapacity(
        newState,
        Math.min(totalSlots, canBackfill ? slots : Math.max(0, slots - taskCount)),
        (canBackfill ? free : free.minus(request)).least(totalFree),
        remainingPrefetch,
        reservation.withFree(totalFree, totalSlots));
  }
}
