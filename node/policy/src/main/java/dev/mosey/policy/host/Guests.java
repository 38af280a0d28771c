package dev.mosey.policy.host;

import dev.mosey.policy.load.GpuLoads;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;

/**
 * A snapshot of the host, sent to the scheduler and the load monitor after changes.
 *
 * @param guests the guests and incoming migrations, except queued and finished guests
 * @param free the unreserved resources
 * @param freeSlots how many more tasks the host would run
 * @param prefetchSlots how many further tasks it would prefetch, because its current tasks are very
 *     short
 * @param placedByHome the number of attempts accepted from each home in this session; see {@code
 *     Invitation}
 * @param diskFull true if the host accepts no tasks because its disk is full
 * @param gpus the use of the GPUs
 */
public record Guests(
    List<GuestView> guests,
    Resources free,
    int freeSlots,
    int prefetchSlots,
    Map<NodeName, Long> placedByHome,
    boolean diskFull,
    GpuUse gpus) {
  /** Creates a snapshot of a host whose disk is not full. */
  public Guests(
      List<GuestView> guests,
      Resources free,
      int freeSlots,
      int prefetchSlots,
      Map<NodeName, Long> placedByHome) {
    this(guests, free, freeSlots, prefetchSlots, placedByHome, false, GpuUse.NONE);
  }

  /** Returns the memory that direct migrations to this host have reserved, but not yet filled. */
  public long arrivingMemoryMb() {
    return guests.stream()
            .filter(guest -> guest.phase() == GuestActivity.ARRIVING)
            .mapToLong(GuestView::rssBytes)
            .sum()
        >> 20;
  }

  /** Returns the number of occupied slots. */
  public int usedSlots() {
    return (int) guests.stream().filter(guest -> guest.phase().usesSlot()).count();
  }

  /**
   * Returns the free resources for a load report, with {@link Loads#UNDECLARED} and {@link
   * GpuLoads}.
   */
  public Resources reportedFree() {
    double cores =
        guests.stream()
            .filter(guest -> guest.phase().usesSlot())
            .mapToDouble(guest -> guest.demand() - Loads.demand(guest.spec().resources()))
            .sum();
    Resources reported =
        gpus.measured().isEmpty() && gpus.faults().isEmpty()
            ? free
            : free.plus(GpuLoads.toResources(gpus.measured()))
                .with(GpuLoads.WITHHELD, gpus.withheld());
    for (String fault : gpus.faults()) {
      reported = NodeNote.GPU_FAULT.addTo(reported, fault);
    }
    return cores == 0 ? reported : reported.with(Loads.UNDECLARED, cores);
  }
}
