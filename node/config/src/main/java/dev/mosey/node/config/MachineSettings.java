package dev.mosey.node.config;

import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * The capacity, resources and labels of this machine.
 *
 * @param slots the maximum number of running tasks; empty means one per core
 * @param speed the speed relative to the standard core; empty means measured at the first start
 * @param resources named resources other than cores and memory
 * @param labels the labels that a job can require
 * @param devices the device names of each resource that is allocated device by device
 * @param gpuTypes the configured type of all GPUs, or of each GPU in order
 */
public record MachineSettings(
    OptionalInt slots,
    OptionalDouble speed,
    Map<String, Double> resources,
    Set<String> labels,
    Map<String, List<String>> devices,
    List<String> gpuTypes) {
  private static final String GPU = Resources.GPU;
  private static final int NAMES_MAX = 64;

  /** Returns the named resources and labels that jobs can request. */
  public Resources namedResources() {
    return Resources.of(resources).withLabels(labels, Resources.PLENTY);
  }

  /**
   * Returns a copy that includes the detected GPUs. If fewer GPUs are configured than were
   * detected, the rest are unused. If more are configured, GPUs are only counted, and no devices
   * are assigned.
   *
   * @param detectedGpus the names of the detected devices
   * @param gpuLabels labels that describe the GPUs
   */
  public MachineSettings withGpus(List<String> detectedGpus, Set<String> gpuLabels) {
    double count = resources.getOrDefault(GPU, (double) detectedGpus.size());
    if (devices.containsKey(GPU) || count < 1 || count > detectedGpus.size()) {
      return this;
    }
    Map<String, Double> newResources = new HashMap<>(resources);
    newResources.put(GPU, count);
    Map<String, List<String>> newDevices = new HashMap<>(devices);
    newDevices.put(GPU, detectedGpus.subList(0, (int) count));
    Set<String> newLabels = new HashSet<>(labels);
    newLabels.addAll(gpuLabels);
    return new MachineSettings(
        slots,
        speed,
        Map.copyOf(newResources),
        Set.copyOf(newLabels),
        Map.copyOf(newDevices),
        gpuTypes);
  }

  /**
   * Returns a copy that also counts and lists the GPUs by type.
   *
   * @param detectedTypes the type names of the detected GPUs, by device name
   */
  public MachineSettings withGpuTypes(Map<String, Set<String>> detectedTypes) {
    Map<String, Double> newResources = new HashMap<>(resources);
    Map<String, List<String>> newDevices = new HashMap<>(devices);
    double count = resources.getOrDefault(GPU, 0.0);
    if (!devices.containsKey(GPU) && gpuTypes.size() == 1) {
      newResources.put(Resources.gpuResource(gpuTypes.getFirst()), count);
    } else if (!devices.containsKey(GPU) && !gpuTypes.isEmpty()) {
      // Jobs can get the right type only if devices are assigned, so use the driver's numbering.
      newDevices.put(GPU, IntStream.range(0, (int) count).mapToObj(Integer::toString).toList());
    }
    List<String> gpus = newDevices.getOrDefault(GPU, List.of());
    for (int i = 0; i < gpus.size(); i++) {
      Set<String> types = new HashSet<>(detectedTypes.getOrDefault(gpus.get(i), Set.of()));
      if (gpuTypes.size() == 1 || i < gpuTypes.size()) {
        types.add(gpuTypes.get(i % gpuTypes.size()));
      }
      for (String resource : types.stream().map(Resources::gpuResource).distinct().toList()) {
        newResources.merge(resource, 1.0, Double::sum);
        newDevices.computeIfAbsent(resource, _ -> new ArrayList<>()).add(gpus.get(i));
      }
    }
    return new MachineSettings(
        slots, speed, Map.copyOf(newResources), labels, Map.copyOf(newDevices), gpuTypes);
  }

  /** Returns a copy that offers no GPUs, even if some are detected later. */
  MachineSettings withoutGpus() {
    Map<String, List<String>> otherDevices = new HashMap<>(devices);
    otherDevices.remove(GPU);
    return new MachineSettings(slots, speed, resources, labels, Map.copyOf(otherDevices), List.of())
        .withResources(Map.of(GPU, 0.0));
  }

  /** Returns a copy with additional resources. */
  public MachineSettings withResources(Map<String, Double> extraResources) {
    Map<String, Double> newResources = new HashMap<>(resources);
    newResources.putAll(extraResources);
    return new MachineSettings(slots, speed, Map.copyOf(newResources), labels, devices, gpuTypes);
  }

  /**
   * Returns a copy with an additional label and with the resources that describe the machine's
   * type.
   */
  public MachineSettings withLabel(String label, Map<String, Double> extraResources) {
    Set<String> newLabels = new HashSet<>(labels);
    newLabels.add(label);
    return new MachineSettings(slots, speed, resources, Set.copyOf(newLabels), devices, gpuTypes)
        .withResources(extraResources);
  }

  static MachineSettings read(ConfigSection section) {
    Map<String, Double> resources = section.amounts("resource");
    Set<String> labels = Set.copyOf(section.list("label"));
    validateNames(
        section, "resource", resources.keySet(), Resources::isName, "a-z, 0-9 and _, e.g. gpu");
    validateNames(
        section, "label", labels, Resources::isLabel, "letters, digits, -, _ and dots, e.g. ssd");
    List<String> gpuTypes = section.list("gpu-types");
    validateNames(
        section,
        "gpu-types",
        gpuTypes,
        Resources::isLabel,
        "letters, digits, -, _ and dots, e.g. a100");
    return new MachineSettings(
        section.isAuto("slots") ? OptionalInt.empty() : OptionalInt.of(section.integer("slots")),
        section.isAuto("speed")
            ? OptionalDouble.empty()
            : OptionalDouble.of(section.number("speed")),
        resources,
        labels,
        section.devices("resource"),
        gpuTypes);
  }

  /**
   * Validates the number and syntax of the names, which are sent to all members and used in job
   * requests.
   */
  private static void validateNames(
      ConfigSection section,
      String key,
      Collection<String> names,
      Predicate<String> isValid,
      String allowedCharacters) {
    if (names.size() > NAMES_MAX) {
      section.addError(key, "too many " + key + "s: a node can have at most " + NAMES_MAX, null);
    }
    names.stream()
        .filter(isValid.negate())
        .sorted()
        .forEach(name ->
            section.addError(
                key, "invalid " + key + " name '" + name + "'", "use only " + allowedCharacters));
  }
}
