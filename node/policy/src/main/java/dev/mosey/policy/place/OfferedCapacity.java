package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.RoomWish;
import java.util.List;
import java.util.Map;

/**
 * The capacity that a home may currently use on one host.
 *
 * @param state the host's state from the load table
 * @param slots the offered slots
 * @param free the offered resources
 * @param ahead the number of additional tasks that the host prefetches because its tasks are very
 *     short
 * @param kept the host's reservation, or null
 */
public record OfferedCapacity(
    NodeState state, int slots, Resources free, int ahead, KeptRoom kept) {
  /** Creates the capacity of a host without a reservation. */
  public OfferedCapacity(NodeState state, int slots, Resources free, int ahead) {
    this(state, slots, free, ahead, null);
  }

  /** Returns how many tasks with this request fit outside the reservation. */
  public int fits(Resources request) {
    return fits(request, slots, free);
  }

  /** Returns how many tasks of the job fit, including reserved capacity that the job may use. */
  int fits(JobId job, JobSpec spec) {
    return mayTake(kept, job, spec)
        ? fits(spec.resources(), kept.slots(), kept.free())
        : fits(spec.resources());
  }

  /** Returns how many tasks would fit if there were no reservation. */
  int fitsInAll(Resources request) {
    return kept == null ? fits(request) : fits(request, kept.slots(), kept.free());
  }

  private int fits(Resources request, int slots, Resources free) {
    double most = slots;
    for (Map.Entry<String, Double> amount : request.amounts().entrySet()) {
      if (amount.getValue() > 0) {
        double there = state.really(amount.getKey(), free);
        most = Math.min(most, Math.floor(there / amount.getValue() + 1e-9));
      }
    }
    return (int) Math.max(0, most);
  }

  /** True if the job holds the reservation or will finish before the reserved job starts. */
  static boolean mayTake(KeptRoom kept, JobId job, JobSpec spec) {
    return kept != null && (kept.job().equals(job) || isOverBefore(kept, spec));
  }

  /** True if the job's time limit and grace period end before the reserved job starts. */
  static boolean isOverBefore(KeptRoom kept, JobSpec spec) {
    return spec.timeLimitMillis() > 0
        && spec.timeLimitMillis() + spec.graceMillis() <= kept.startsInMillis();
  }

  /** Returns a copy with a reservation for the job, covering all of each resource that is short. */
  OfferedCapacity keeping(QueueHead head) {
    RoomWish wish = new RoomWish(head.id(), head.spec().resources(), head.priority(), 0);
    BackfillReservation.Offer offer = BackfillReservation.offer(wish, free, slots, List.of());
    return new OfferedCapacity(state, offer.slots(), offer.free(), 0, offer.kept());
  }

  /** True if the host reserves capacity for the job. */
  boolean keepsFor(JobId job) {
    return kept != null && kept.job().equals(job);
  }

  /** Returns the offered amount of a resource. Memory is capped at the measured free memory. */
  double available(String resource) {
    return state.really(resource, free);
  }

  /**
   * Returns how many tasks with this request may be prefetched. Tasks that need more than a plain
   * slot are never prefetched, because they might have to wait for several tasks to finish.
   */
  int fitsAhead(Resources request) {
    return ReservationRequests.isUsual(request) && request.labels().isEmpty() ? ahead : 0;
  }

  /** Returns the capacity that remains after placing tasks of the job. */
  OfferedCapacity with(JobId job, JobSpec spec, int tasks) {
    Resources request = spec.resources().times(tasks);
    NodeState then = state.withArrivals(spec.resources(), tasks);
    int aheadThen = ahead - Math.max(0, tasks - slots);
    if (kept == null) {
      return new OfferedCapacity(then, Math.max(0, slots - tasks), free.minus(request), aheadThen);
    }
    Resources all = kept.free().minus(request);
    int allSlots = Math.max(0, kept.slots() - tasks);
    if (keepsFor(job)) {
      return new OfferedCapacity(then, allSlots, all, aheadThen);
    }
    boolean soonOver = mayTake(kept, job, spec);
    return new OfferedCapacity(
        then,
        Math.min(allSlots, soonOver ? slots : Math.max(0, slots - tasks)),
        (soonOver ? free : free.minus(request)).least(all),
        aheadThen,
        new KeptRoom(kept.job(), kept.waitedMillis(), all, allSlots, kept.startsInMillis()));
  }
}
