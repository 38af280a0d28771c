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
  private static final double EPSILON = 0.0005;

  private DeviceAllocator() {}

  /**
   * Returns the device IDs for a guest by resource, or null if too few are free. Fractional
   * requests share a device.
   *
   * @param devices the machine's device IDs, by resource
   * @param guests all guests on this machine
   */
  static Map<String, List<String>> allocate(
      Map<String, List<String>> devices, Resources request, Collection<Guest> guests) {
    Map<String, List<String>> allocation = new TreeMap<>();
    for (Map.Entry<String, List<String>> entry : devices.entrySet()) {
      double amount = request.get(entry.getKey());
      if (amount > 0) {
        Map<String, Double> usageByDevice = usageByDevice(entry.getKey(), guests);
        double usageMax = 1 - Math.min(1, amount) + EPSILON;
        List<String> freeDevices =
            entry.getValue().stream()
                .filter(id -> usageByDevice.getOrDefault(id, 0.0) <= usageMax)
                .sorted(Comparator.comparing((String id) -> -usageByDevice.getOrDefault(id, 0.0)))
                .limit((long) Math.ceil(amount))
                .toList();
        if (freeDevices.size() < amount) {
          return null;
        }
        allocation.put(entry.getKey(), freeDevices);
      }
    }
    return allocation;
  }

  private static Map<String, Double> usageByDevice(String resource, Collection<Guest> guests) {
    Map<String, Double> usageByDevice = new HashMap<>();
    for (Guest guest : guests) {
      if (guest.bodyThere() && guest.devices().containsKey(resource)) {
        double share = Math.min(1, guest.spec().resources().get(resource));
        guest.devices().get(resource).forEach(id -> usageByDevice.merge(id, share, Double::sum));
      }
    }
    return usageByDevice;
  }
}
