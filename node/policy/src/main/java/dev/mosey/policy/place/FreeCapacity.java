package dev.mosey.policy.place;

import dev.mosey.protocol.job.Resources;

/**
 * What a host has to give.
 *
 * @param slots processes more
 * @param resources that are not reserved
 * @param ahead processes beyond that, which wait there for others to end
 */
public record FreeCapacity(int slots, Resources resources, int ahead) {
  /** Nothing. */
  static final FreeCapacity NONE = new FreeCapacity(0, Resources.NONE, 0);

  /** Whether something may fit into it that does not fit into the other. */
  boolean exceeds(FreeCapacity other) {
    return slots > other.slots || !resources.fits(other.resources);
  }

  /** Whether one task with this request fits. */
  boolean takes(Resources request) {
    return slots > 0 && request.withoutLabels().fits(resources);
  }
}
