package dev.mosey.node.host.workload;

import dev.mosey.protocol.job.JobSpec;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Builds the environment variables that list a task's assigned devices, such as {@code
 * MOSEY_FPGA=/dev/fpga0}. For GPUs it also sets the vendor's variable, which hides all other GPUs.
 */
public final class DeviceVariables {
  private static final String GPU = "gpu";

  /** The prefix of a GPU's name identifies its vendor; a name without one means NVIDIA. */
  private static final String AMD_PREFIX = "rocr:";

  private static final String NVIDIA_PREFIX = "cuda:";

  /** AMD's libraries apply these filters on top of each other, so one can hide another's GPU. */
  private static final List<String> GPU_FILTERS =
      List.of(
          "CUDA_VISIBLE_DEVICES",
          "ROCR_VISIBLE_DEVICES",
          "HIP_VISIBLE_DEVICES",
          "GPU_DEVICE_ORDINAL");

  private DeviceVariables() {}

  /** Sets the variables. An assigned GPU replaces any GPU selection of the submitter. */
  static void addTo(Map<String, String> environment, Map<String, List<String>> devices) {
    if (devices.containsKey(GPU)) {
      GPU_FILTERS.forEach(environment::remove);
    }
    environment.putAll(of(devices));
  }

  /** Hides the GPUs from a task that has requested none, unless it shares another task's. */
  public static void hideUnrequestedGpus(Map<String, String> environment, JobSpec spec) {
    if (spec.resources().get(GPU) == 0
        && (spec.attached() == null || spec.attached().beside() == null)) {
      GPU_FILTERS.forEach(environment::remove);
      environment.put("CUDA_VISIBLE_DEVICES", "");
      environment.put("ROCR_VISIBLE_DEVICES", "");
    }
  }

  /** Returns the variables for the given device names, which are keyed by resource. */
  static Map<String, String> of(Map<String, List<String>> devices) {
    Map<String, String> variables = new HashMap<>();
    devices.forEach((resource, names) -> {
      String deviceList =
          names.stream()
              .map(DeviceVariables::stripVendorPrefix)
              .reduce((a, b) -> a + "," + b)
              .get();
      variables.put("MOSEY_" + resource.toUpperCase(Locale.ROOT), deviceList);
      if (resource.equals(GPU) && names.getFirst().startsWith(AMD_PREFIX)) {
        variables.put("ROCR_VISIBLE_DEVICES", deviceList);
      } else if (resource.equals(GPU)) {
        variables.put("CUDA_VISIBLE_DEVICES", deviceList);
        // By default, CUDA numbers the devices fastest first.
        variables.put("CUDA_DEVICE_ORDER", "PCI_BUS_ID");
      }
    });
    return variables;
  }

  private static String stripVendorPrefix(String name) {
    return name.startsWith(AMD_PREFIX) || name.startsWith(NVIDIA_PREFIX)
        ? name.substring(AMD_PREFIX.length())
        : name;
  }
}
