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
 * What one home may place on one host now.
 *
 * @param state the host as the table of loads knows it
 * @param slots processes more, at most
 * @param free resources
 * @param ahead processes beyond that which it takes because those there end within moments
 * @param kept what it keeps beside that for one job, or null
 */
public record OfferedCapacity(
    NodeState state, int slots, Resources free, int ahead, KeptRoom kept) {
  /** Of a host that keeps nothing. */
  public OfferedCapacity(NodeState state, int slots, Resources free, int ahead) {
    this(state, slots, free, ahead, null);
  }

  /** How many tasks with this request fit beside what is kept. */
  public int fits(Resources request) {
    return fits(request, slots, free);
  }

  /** How many tasks of this job fit. */
  int fits(JobId job, JobSpec spec) {
    return mayTake(kept, job, spec)
        ? fits(spec.resources(), kept.slots(), kept.free())
        : fits(spec.resources());
  }

  /** How many would fit if nothing were kept. */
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

  /** Whether a job may use room that is kept: it is its own, or it has ended before that starts. */
  static boolean mayTake(KeptRoom kept, JobId job, JobSpec spec) {
    return kept != null && (kept.job().equals(job) || isOverBefore(kept, spec));
  }

  /** Whether its time limit ends it before the job starts for which room is kept. */
  static boolean isOverBefore(KeptRoom kept, JobSpec spec) {
    return spec.timeLimitMillis() > 0
        && spec.timeLimitMillis() + spec.graceMillis() <= kept.startsInMillis();
  }

  /** The same that keeps for this job all of which it lacks some. */
  OfferedCapacity keeping(QueueHead head) {
    RoomWish wish = new RoomWish(head.id(), head.spec().resources(), head.priority(), 0);
    BackfillReservation.Offer offer = BackfillReservation.offer(wish, free, slots, List.of());
    return new OfferedCapacity(state, offer.slots(), offer.free(), 0, offer.kept());
  }

  /** Whether it keeps room for this job. */
  boolean keepsFor(JobId job) {
    return kept != null && kept.job().equals(job);
  }

  /** What is left of a resource: not promised, and of memory no more than is really there. */
  double available(String resource) {
    return state.really(resource, free);
  }

  /**
   * How many tasks with this request may come ahead of room. Who asks for more than a core may have
   * to wait for more than one of those there to end, and goes where it fits.
   */
  int fitsAhead(Resources request) {
    return ReservationRequests.isUsual(request) && request.labels().isEmpty() ? ahead : 0;
  }

  /** After so many tasks of this job have been placed. */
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
