package dev.mosey.policy.host;

import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;

/**
 * The total capacity of a host.
 *
 * @param resources the resources available to all guests together
 * @param slots the maximum number of guests
 * @param devices the IDs of individually assigned devices, such as GPUs, by resource name; each GPU
 *     is also listed under {@link Resources#gpuResource} for its types
 */
public record Capacity(Resources resources, int slots, Map<String, List<String>> devices) {
  /** Creates a capacity without devices. */
  public Capacity(Resources resources, int slots) {
    this(resources, slots, Map.of());
  }
}
