package dev.mosey.policy.host;

import dev.mosey.protocol.api.GpuView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Tracks which of a host's GPUs are faulty, or occupied by programs to which Mosey did not assign
 * them.
 */
final class GpuOccupancy {
  private Map<String, GpuReading> readings = Map.of();
  private Set<String> occupied = Set.of();
  private Map<String, String> faults = Map.of();
  private double shareMax;

  /** The GPUs that tasks have held since the last measurement, and whose use the next may show. */
  private final Set<String> recentlyAssigned = new HashSet<>();

  void copyFrom(GpuOccupancy other) {
    readings = other.readings;
    occupied = other.occupied;
    faults = other.faults;
    shareMax = other.shareMax;
    recentlyAssigned.addAll(other.recentlyAssigned);
  }

  /**
   * Returns the faulty and occupied GPUs, and the released ones for which only a new measurement
   * can tell.
   */
  Set<String> withheld(Collection<Guest> guests) {
    Set<String> ids = new HashSet<>(readings.keySet());
    ids.removeIf(id -> !readings.get(id).mayBeOccupied(shareMax));
    guests.stream()
        .filter(Guest::bodyThere)
        .forEach(guest -> gpusIn(guest.devices()).forEach(ids::remove));
    ids.addAll(occupied);
    ids.addAll(faults.keySet());
    return ids;
  }

  void onAssigned(Map<String, List<String>> devices) {
    recentlyAssigned.addAll(gpusIn(devices));
  }

  /** Withholds all GPUs until the first measurement. */
  void awaitSample(Capacity capacity, Collection<Guest> guests) {
    occupied = Set.copyOf(gpusIn(capacity.devices()));
    restartInterval(guests);
  }

  void onSample(HostInput.GpusSampled sample, Collection<Guest> guests) {
    readings = sample.readings();
    faults = sample.faults();
    shareMax = sample.shareMax();
    occupied =
        readings.keySet().stream()
            .filter(id -> readings.get(id).isOccupied(shareMax, recentlyAssigned.contains(id)))
            .collect(Collectors.toSet());
    restartInterval(guests);
  }

  private void restartInterval(Collection<Guest> guests) {
    recentlyAssigned.clear();
    guests.stream().filter(Guest::bodyThere).map(Guest::devices).forEach(this::onAssigned);
  }

  GpuUse view(Capacity capacity, Collection<Guest> guests) {
    List<GpuView> views = new ArrayList<>();
    readings.forEach((id, gpu) ->
        views.add(
            new GpuView(
                gpu.index(),
                gpu.loadPercent(),
                gpu.memoryUsedMb(),
                gpu.memoryTotalMb(),
                occupied.contains(id))));
    Map<ProcessId, String> indicesByTask = new HashMap<>();
    guests.stream()
        .filter(Guest::bodyThere)
        .forEach(guest -> indicesByTask.compute(guest.id(), (_, _) -> indicesOf(guest, capacity)));
    return new GpuUse(
        views,
        indicesByTask,
        DeviceAllocator.unassignedPart(capacity.devices(), withheld(guests), guests)
            .get(Resources.GPU),
        faults.entrySet().stream()
            .map(fault -> "GPU " + indexOf(fault.getKey(), capacity) + ": " + fault.getValue())
            .sorted()
            .toList());
  }

  /** Returns the indices of a guest's GPUs, separated by commas, or null if it has none. */
  String indicesOf(Guest guest, Capacity capacity) {
    List<String> ids = gpusIn(guest.devices());
    return ids.isEmpty()
        ? null
        : ids.stream().map(id -> indexOf(id, capacity)).collect(Collectors.joining(","));
  }

  private String indexOf(String id, Capacity capacity) {
    if (readings.containsKey(id)) {
      return Integer.toString(readings.get(id).index());
    }
    String name = id.substring(id.indexOf(':') + 1);
    int position = gpusIn(capacity.devices()).indexOf(id);
    return position < 0 || name.matches("\\d+") ? name : Integer.toString(position);
  }

  private static List<String> gpusIn(Map<String, List<String>> devices) {
    return devices.getOrDefault(Resources.GPU, List.of());
  }
}
