package dev.mosey.policy.place;

import dev.mosey.protocol.job.Resources;

/**
 * The capacity that a host can offer.
 *
 * @param slots the free slots
 * @param resources the unreserved resources
 * @param prefetchSlots the number of additional tasks that may be prefetched to wait on the host
 *     for a slot
 */
public record FreeCapacity(int slots, Resources resources, int prefetchSlots) {
  static final FreeCapacity NONE = new FreeCapacity(0, Resources.NONE, 0);

  /** True if this capacity has more slots, or more of any resource, than the other. */
  boolean exceeds(FreeCapacity other) {
    return slots > other.slots || !resources.fits(other.resources);
  }

  /** True if one task with this request fits. */
  boolean canFit(Resources request) {
    return slots > 0 && request.consumable().fits(resources);
  }
}
