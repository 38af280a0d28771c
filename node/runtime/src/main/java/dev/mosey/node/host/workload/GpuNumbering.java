package dev.mosey.node.host.workload;

import dev.mosey.node.host.workload.GpuInventory.Device;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Replaces the UUIDs of a task's GPUs by indices, which many programs require. A task with its own
 * mount namespace can open only its own NVIDIA GPUs, so they count from 0 on every node.
 */
public final class GpuNumbering {
  /** The machine's indices, in the order of {@code MOSEY_GPU}, for {@code mosd-step}. */
  private static final String INDICES = "MOSEY_GPU_INDICES";

  /** The indices that CUDA uses in the task, likewise. */
  private static final String VISIBLE = "MOSEY_GPU_VISIBLE";

  /** The device files that {@code mosd-view} disables. */
  private static final String HIDDEN = "MOSEY_GPU_HIDDEN";

  private GpuNumbering() {}

  /** True if the task has GPUs and expects indices. */
  public static boolean appliesTo(WorkloadRequest request) {
    return request.devices().containsKey(Resources.GPU)
        && (request.spec().slurm() != null || request.spec().options().usesGpuIndices());
  }

  /** Removes the variables of the job from which this one was submitted. */
  static void removeInherited(Map<String, String> environment) {
    List.of(INDICES, VISIBLE, HIDDEN).forEach(environment::remove);
  }

  /** Updates the result of {@link DeviceVariables}. A GPU without a safe index keeps its UUID. */
  public static void apply(
      Map<String, String> environment, GpuInventory inventory, boolean hasNamespace) {
    List<Device> own =
        inventory.find(List.of(environment.getOrDefault("MOSEY_GPU", "").split(",")));
    if (own.isEmpty()) {
      return;
    }
    String indices = join(own.stream().map(Device::index));
    environment.put(INDICES, indices);
    environment.replace("SLURM_JOB_GPUS", indices);
    if (!environment.containsKey("CUDA_VISIBLE_DEVICES")) {
      return;
    }
    List<Device> others = inventory.devices().stream().filter(gpu -> !own.contains(gpu)).toList();
    if (hasNamespace && !others.isEmpty() && others.stream().allMatch(gpu -> gpu.file() != null)) {
      List<Device> remaining = inventory.devices().stream().filter(own::contains).toList();
      indices = join(own.stream().map(remaining::indexOf));
      environment.put(HIDDEN, join(others.stream().map(Device::file)));
    } else if (!inventory.hasReliableIndices()) {
      return;
    }
    environment.put(VISIBLE, indices);
    environment.put("CUDA_VISIBLE_DEVICES", indices);
  }

  private static String join(Stream<?> values) {
    return values.map(String::valueOf).collect(Collectors.joining(","));
  }
}
