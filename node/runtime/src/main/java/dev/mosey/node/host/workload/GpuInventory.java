package dev.mosey.node.host.workload;

import java.util.ArrayList;
import java.util.List;

/**
 * The GPUs that a machine's driver lists, including those that its node does not offer.
 *
 * @param hasReliableIndices false if a faulty or partitioned GPU may shift CUDA's indices
 */
public record GpuInventory(List<Device> devices, boolean hasReliableIndices) {
  public static final GpuInventory NONE =
      new GpuInventory(List.of(), /* hasReliableIndices= */ false);

  /**
   * One GPU.
   *
   * @param id the UUID, or null if it is unknown
   * @param file the device file without which CUDA skips the GPU, or null
   */
  public record Device(int index, String id, String file) {
    /** CUDA accepts an index, or the start of a UUID. */
    private boolean hasName(String name) {
      return name.equals(Integer.toString(index))
          || (id != null && name.startsWith("GPU-") && id.startsWith(name));
    }
  }

  /** Returns the GPUs with these names, or none unless each name identifies exactly one. */
  List<Device> find(List<String> names) {
    List<Device> found = new ArrayList<>();
    for (String name : names) {
      List<Device> matches = devices.stream().filter(device -> device.hasName(name)).toList();
      if (matches.size() != 1) {
        return List.of();
      }
      found.addAll(matches);
    }
    return found;
  }
}
