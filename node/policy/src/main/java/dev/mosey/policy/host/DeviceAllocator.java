package dev.mosey.policy.host;

import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Assigns individual devices, such as GPUs, to guests. A device stays assigned until the guest's
 * workload has exited. Resource totals are tracked by {@link GuestTable}.
 */
final class DeviceAllocator {
  /** Half of the resolution of resource amounts, which is 0.001. */
  private static final double HALF_OF_THE_LEAST = 0.0005;

  private DeviceAllocator() {}

  /**
   * Returns the device IDs for a guest by resource, or null if too few are free. Fractional
   * requests share a device.
   *
   * @param all the machine's device IDs, by resource
   * @param guests all guests on this machine
   */
  static Map<String, List<String>> choose(
      Map<String, List<String>> all, Resources wanted, Collection<Guest> guests) {
    Map<String, List<String>> chosen = new TreeMap<>();
    for (Map.Entry<String, List<String>> kind : all.entrySet()) {
      double amount = wanted.get(kind.getKey());
      if (amount > 0) {
        Map<String, Double> taken = taken(kind.getKey(), guests);
        double most = 1 - Math.min(1, amount) + HALF_OF_THE_LEAST;
        List<String> free =
            kind.getValue().stream()
                .filter(id -> taken.getOrDefault(id, 0.0) <= most)
                .sorted(Comparator.comparing((String id) -> -taken.getOrDefault(id, 0.0)))
                .limit((long) Math.ceil(amount))
                .toList();
        if (free.size() < amount) {
          return null;
        }
        chosen.put(kind.getKey(), free);
      }
    }
    return chosen;
  }

  private static Map<String, Double> taken(String resource, Collection<Guest> guests) {
    Map<String, Double> taken = new HashMap<>();
    for (Guest guest : guests) {
      if (guest.bodyThere() && guest.devices().containsKey(resource)) {
        double each = Math.min(1, guest.spec().resources().get(resource));
        guest.devices().get(resource).forEach(id -> taken.merge(id, each, Double::sum));
      }
    }
    return taken;
  }
}
