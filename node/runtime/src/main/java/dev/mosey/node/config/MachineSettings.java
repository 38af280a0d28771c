package dev.mosey.node.config;

import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The capacity, resources and labels of this machine.
 *
 * @param slots the maximum number of running tasks; empty means one per core
 * @param speed the speed relative to the standard core; empty means measured at the first start
 * @param resources named resources other than cores and memory
 * @param labels the labels that a job can require
 * @param devices the device names of each resource that is allocated device by device
 */
public record MachineSettings(
    OptionalInt slots,
    OptionalDouble speed,
    Map<String, Double> resources,
    Set<String> labels,
    Map<String, List<String>> devices) {
  private static final String GPU = "gpu";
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
        slots, speed, Map.copyOf(newResources), Set.copyOf(newLabels), Map.copyOf(newDevices));
  }

  /**
   * Returns a copy with an additional label and with the resources that describe the machine's
   * type.
   */
  public MachineSettings withLabel(String label, Map<String, Double> extraResources) {
    Set<String> newLabels = new HashSet<>(labels);
    newLabels.add(label);
    Map<String, Double> newResources = new HashMap<>(resources);
    newResources.putAll(extraResources);
    return new MachineSettings(
        slots, speed, Map.copyOf(newResources), Set.copyOf(newLabels), devices);
  }

  static MachineSettings read(ConfigSection section) {
    Map<String, Double> resources = section.amounts("resource");
    Set<String> labels = Set.copyOf(section.list("label"));
    validateNames(
        section, "resource", resources.keySet(), Resources::isName, "a-z, 0-9 and _, e.g. gpu");
    validateNames(
        section, "label", labels, Resources::isLabel, "letters, digits, -, _ and dots, e.g. ssd");
    return new MachineSettings(
        section.isAuto("slots") ? OptionalInt.empty() : OptionalInt.of(section.integer("slots")),
        section.isAuto("speed")
            ? OptionalDouble.empty()
            : OptionalDouble.of(section.number("speed")),
        resources,
        labels,
        section.devices("resource"));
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
        .forEach(
            name ->
                section.addError(
                    key,
                    "invalid " + key + " name '" + name + "'",
                    "use only " + allowedCharacters));
  }
}
