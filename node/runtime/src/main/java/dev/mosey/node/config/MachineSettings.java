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
 * What this machine offers.
 *
 * @param slots how many processes run here at most; empty: one for each core
 * @param speed relative to the standard core; empty: measured at the first start
 * @param resources amounts by name, beside cores and memory
 * @param labels words that a job may ask for
 * @param devices those resources that are handed out by the piece, each piece by its name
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

  /** What jobs can ask for by name. */
  public Resources has() {
    return Resources.of(resources).withLabels(labels, Resources.PLENTY);
  }

  /**
   * The same with the GPUs that were found. If the settings say how many there are, others are left
   * alone; and if they name more, they are only counted.
   *
   * @param found their names
   * @param kinds labels that say what they are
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

  /** The same with one more label, and with what it says of its kind. */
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

  /** All members hear these names, and jobs ask for them. */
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
