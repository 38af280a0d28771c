package dev.mosey.policy.host;

import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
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
   * @param awaitedRequests requests that need devices soon; their GPU types are assigned last
   */
  static Map<String, List<String>> allocate(
      Map<String, List<String>> devices,
      Resources request,
      Collection<Guest> guests,
      List<Resources> awaitedRequests) {
    Set<String> awaitedGpus = new HashSet<>();
    awaitedRequests.forEach(awaited -> awaitedGpus.addAll(gpusOfType(devices, awaited)));
    Map<String, List<String>> allocation = new TreeMap<>();
    for (Map.Entry<String, List<String>> entry : devices.entrySet()) {
      double amount = request.get(entry.getKey());
      if (amount > 0 && Resources.gpuTypeIn(entry.getKey()) == null) {
        boolean isTyped = entry.getKey().equals(Resources.GPU) && request.gpuType() != null;
        Map<String, Double> usageByDevice = usageByDevice(entry.getKey(), guests);
        double usageMax = 1 - Math.min(1, amount) + EPSILON;
        List<String> freeDevices =
            (isTyped ? gpusOfType(devices, request) : entry.getValue())
                .stream()
                    .filter(id -> usageByDevice.getOrDefault(id, 0.0) <= usageMax)
                    .sorted(
                        Comparator.<String, Boolean>comparing(awaitedGpus::contains)
                            .thenComparingDouble(id -> -usageByDevice.getOrDefault(id, 0.0)))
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

  private static List<String> gpusOfType(Map<String, List<String>> devices, Resources request) {
    return request.gpuType() == null
        ? List.of()
        : devices.getOrDefault(Resources.gpuResource(request.gpuType()), List.of());
  }

  /** Counts, by GPU type, the devices that guests hold without having requested that type. */
  static Resources unrequestedTypes(Map<String, List<String>> devices, Collection<Guest> guests) {
    Map<String, Double> amounts = new HashMap<>();
    for (Guest guest : guests) {
      List<String> gpus = guest.devices().get(Resources.GPU);
      if (gpus == null || !guest.phase().usesCapacity()) {
        continue;
      }
      Resources request = guest.spec().resources();
      double share = Math.min(1, request.get(Resources.GPU));
      devices.forEach((resource, ids) -> {
        if (Resources.gpuTypeIn(resource) != null && request.get(resource) == 0) {
          amounts.merge(resource, share * gpus.stream().filter(ids::contains).count(), Double::sum);
        }
      });
    }
    return Resources.of(amounts);
  }

  static boolean isGpu(String resource) {
    return resource.equals(Resources.GPU) || Resources.gpuTypeIn(resource) != null;
  }

  static Map<String, List<String>> withoutGpus(
      Map<String, List<String>> devices, Set<String> gpus) {
    Map<String, List<String>> rest = new HashMap<>(devices);
    rest.replaceAll((resource, ids) ->
        isGpu(resource) ? ids.stream().filter(id -> !gpus.contains(id)).toList() : ids);
    return rest;
  }

  /** Counts how much of these GPUs no guest holds, in total and by type. */
  static Resources unassignedPart(
      Map<String, List<String>> devices, Set<String> gpus, Collection<Guest> guests) {
    Map<String, Double> usage = usageByDevice(Resources.GPU, guests);
    Map<String, Double> amounts = new HashMap<>();
    devices.forEach((resource, ids) -> {
      if (isGpu(resource)) {
        amounts.put(
            resource,
            ids.stream()
                .filter(gpus::contains)
                .mapToDouble(id -> 1 - usage.getOrDefault(id, 0.0))
                .sum());
      }
    });
    return Resources.of(amounts);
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
