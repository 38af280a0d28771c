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
  private static final int SLOTS_MAX = 10_000;
  private static final int NAMES_MAX = 64;
  private static final double SPEED_LEAST = 0.01;
  private static final double SPEED_MOST = 100;

  /** Returns the named resources and labels that jobs can request. */
  public Resources has() {
    return Resources.of(resources).withLabels(labels, Resources.PLENTY);
  }

  /**
   * Returns a copy that includes the detected GPUs. If fewer GPUs are configured than were
   * detected, the rest are unused. If more are configured, GPUs are only counted, and no devices
   * are assigned.
   *
   * @param found the names of the detected devices
   * @param kinds labels that describe the GPUs
   */
  public MachineSettings withGpus(List<String> found, Set<String> kinds) {
    double count = resources.getOrDefault(GPU, (double) found.size());
    if (devices.containsKey(GPU) || count < 1 || count > found.size()) {
      return this;
    }
    Map<String, Double> more = new HashMap<>(resources);
    more.put(GPU, count);
    Map<String, List<String>> pieces = new HashMap<>(devices);
    pieces.put(GPU, found.subList(0, (int) count));
    Set<String> all = new HashSet<>(labels);
    all.addAll(kinds);
    return new MachineSettings(slots, speed, Map.copyOf(more), Set.copyOf(all), Map.copyOf(pieces));
  }

  /**
   * Returns a copy with an additional label and with the resources that describe the machine's
   * type.
   */
  public MachineSettings bearing(String label, Map<String, Double> kind) {
    Set<String> all = new HashSet<>(labels);
    all.add(label);
    Map<String, Double> more = new HashMap<>(resources);
    more.putAll(kind);
    return new MachineSettings(slots, speed, Map.copyOf(more), Set.copyOf(all), devices);
  }

  static MachineSettings read(ConfigSection section) {
    Map<String, Double> resources = section.amounts("resource");
    Set<String> labels = Set.copyOf(section.list("label"));
    check(section, "resource", resources.keySet(), Resources::isName, "a-z, 0-9 and _, e.g. gpu");
    check(section, "label", labels, Resources::isLabel, "letters, digits, -, _ and dots, e.g. ssd");
    return new MachineSettings(
        section.isAuto("slots")
            ? OptionalInt.empty()
            : OptionalInt.of(section.whole("slots", 0, SLOTS_MAX)),
        section.isAuto("speed")
            ? OptionalDouble.empty()
            : OptionalDouble.of(section.number("speed", SPEED_LEAST, SPEED_MOST)),
        resources,
        labels,
        section.devices("resource"));
  }

  /**
   * Validates the number and syntax of the names, which are sent to all members and used in job
   * requests.
   */
  private static void check(
      ConfigSection section,
      String key,
      Collection<String> names,
      Predicate<String> good,
      String use) {
    if (names.size() > NAMES_MAX) {
      section.refuse(key, "too many " + key + "s: a node can have at most " + NAMES_MAX, null);
    }
    names.stream()
        .filter(good.negate())
        .sorted()
        .forEach(
            name ->
                section.refuse(key, "invalid " + key + " name '" + name + "'", "use only " + use));
  }
}
