package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.DoubleBinaryOperator;

/**
 * An immutable map from resource names to amounts, used for requests, capacities and reservations.
 * An absent name means 0. Amounts are rounded to three decimals, so that sums do not accumulate
 * floating-point error.
 *
 * <p>A label is modelled as an inexhaustible resource: a node with the label has {@link #PLENTY} of
 * it, and a job requests 1. Any code that checks resources therefore also checks labels. A
 * requested label of the form {@code a|b} is satisfied by either alternative.
 *
 * @param amounts the amounts, sorted by name; never negative in a request, but possibly in a
 *     difference
 */
public record Resources(@JsonValue SortedMap<String, Double> amounts) {
  /** CPU cores; fractions are allowed. */
  public static final String CORES = "cores";

  /** Memory in MiB. */
  public static final String MEMORY_MB = "memory_mb";

  /** The label of nodes that can send and receive any program by live migration. */
  public static final String MOVES_ANY = "live";

  /** The effectively unlimited amount that a node has of each of its labels. */
  public static final double PLENTY = 1e9;

  /** Graphics processors, of any type. */
  public static final String GPU = "gpu";

  /** The right to use a node alone. Each host has 1, and an exclusive task requests it. */
  public static final String EXCLUSIVE = "node:exclusive";

  /**
   * In a node's totals, the number of cores that the node offers. In an exclusive request, the
   * number that counts toward the user's limits and fair share.
   */
  public static final String NODE_CORES = "node:cores";

  /** Marks nodes that understand {@link Placeholders}. Works like a label, but is not displayed. */
  public static final String PLACEHOLDER_SUPPORT = "node:placeholders";

  /** Marks nodes of version 0.3 or later. Works like a label, but is not displayed. */
  public static final String VERSION_0_3 = "node:snapshots";

  /** Marks nodes of version 0.4 or later. Works like a label, but is not displayed. */
  public static final String VERSION_0_4 = "node:copies";

  /** Marks nodes of version 0.5 or later. Works like a label, but is not displayed. */
  public static final String VERSION_0_5 = "node:fetches";

  /** Marks nodes that suspend guests for their owner. Works like a label, but is not displayed. */
  public static final String HAS_OWNER = "node:owner";

  /** Marks possible targets of a direct migration. Works like a label, but is not displayed. */
  public static final String RECEIVES_MEMORY = "node:direct";

  /**
   * Marks nodes that can run the slots of {@code mosrun --spread}. Works like a label, but is not
   * displayed.
   */
  public static final String RUNS_SLOTS = "node:spread";

  private static final String GPU_TYPE_PREFIX = GPU + ":";

  /** Names that users choose never contain a colon. */
  private static final String LABEL_PREFIX = "label:";

  /** The empty set of resources. */
  public static final Resources NONE = new Resources(new TreeMap<>());

  /** Copies and rounds the amounts, and drops those that are 0. */
  public Resources {
    SortedMap<String, Double> normalized = new TreeMap<>();
    for (Map.Entry<String, Double> entry : amounts.entrySet()) {
      double rounded = Math.rint(entry.getValue() * 1000) / 1000;
      if (rounded != 0) {
        normalized.put(entry.getKey(), rounded);
      }
    }
    amounts = Collections.unmodifiableSortedMap(normalized);
  }

  /** Creates an instance from an unsorted map. */
  @JsonCreator
  public static Resources of(Map<String, Double> amounts) {
    return new Resources(new TreeMap<>(amounts));
  }

  /** Creates an instance with only cores and memory in MiB. */
  public static Resources of(double cores, double memoryMb) {
    return of(Map.of(CORES, cores, MEMORY_MB, memoryMb));
  }

  /** Returns a copy with the given amount of each label. */
  public Resources withLabels(Collection<String> labels, double amount) {
    SortedMap<String, Double> result = new TreeMap<>(amounts);
    labels.forEach(label -> result.put(LABEL_PREFIX + label, amount));
    return new Resources(result);
  }

  /**
   * Returns a copy with only the resources that users name, without labels and internal entries.
   */
  public Resources withoutLabels() {
    SortedMap<String, Double> result = new TreeMap<>(amounts);
    return result.keySet().removeIf(name -> name.contains(":")) ? new Resources(result) : this;
  }

  /** Returns a copy with only the entries that a running task takes from its host. */
  public Resources consumable() {
    SortedMap<String, Double> result = new TreeMap<>(amounts);
    return result.keySet().removeIf(name -> !isConsumable(name)) ? new Resources(result) : this;
  }

  /** True if tasks use the resource up, unlike a label. */
  public static boolean isConsumable(String name) {
    return name.indexOf(':') < 0 || name.equals(EXCLUSIVE) || name.startsWith(GPU_TYPE_PREFIX);
  }

  /** Returns a copy with this amount of one resource; 0 removes the resource. */
  public Resources with(String name, double amount) {
    SortedMap<String, Double> result = new TreeMap<>(amounts);
    result.put(name, amount);
    return new Resources(result);
  }

  /** True if this request is for a whole node. */
  public boolean exclusive() {
    return amounts.containsKey(EXCLUSIVE);
  }

  /**
   * Returns this request as it applies to one node: an exclusive task takes all of the cores, and
   * all GPUs or all of the requested type.
   */
  public Resources sizedFor(Resources nodeTotal) {
    if (!exclusive()) {
      return this;
    }
    String gpuName = gpuType() == null ? GPU : gpuResource(gpuType());
    double gpus = Math.max(get(GPU), nodeTotal.get(gpuName));
    return with(CORES, Math.max(cores(), nodeTotal.get(NODE_CORES)))
        .with(NODE_CORES, 0)
        .with(GPU, gpus)
        .with(gpuName, gpus);
  }

  /** Returns the requested GPU type, or null if any type will do. */
  public String gpuType() {
    SortedMap<String, Double> tail = amounts.tailMap(GPU_TYPE_PREFIX);
    return tail.isEmpty() ? null : gpuTypeIn(tail.firstKey());
  }

  /** Returns the name under which GPUs of a type are counted, in addition to {@link #GPU}. */
  public static String gpuResource(String type) {
    return GPU_TYPE_PREFIX + type.toLowerCase(Locale.ROOT);
  }

  /** Returns the GPU type that a resource name encodes, or null if it encodes none. */
  public static String gpuTypeIn(String resource) {
    return resource.startsWith(GPU_TYPE_PREFIX)
        ? resource.substring(GPU_TYPE_PREFIX.length())
        : null;
  }

  /**
   * Returns the amount that can serve a request for the name, which may list alternative labels.
   */
  public double supplyOf(String name) {
    if (name.indexOf('|') < 0) {
      return get(name);
    }
    return Arrays.stream(labelIn(name).split("\\|"))
        .mapToDouble(label -> get(LABEL_PREFIX + label))
        .max()
        .orElse(0);
  }

  /** Returns the names of the labels. */
  public List<String> labels() {
    return amounts.keySet().stream().map(Resources::labelIn).filter(Objects::nonNull).toList();
  }

  /** True if the text is a valid resource name. Labels follow different rules. */
  public static boolean isName(String text) {
    return text.matches("[a-z][a-z0-9_]{0,62}");
  }

  /** True if the text is a valid label. */
  public static boolean isLabel(String text) {
    return text.matches("[A-Za-z0-9][A-Za-z0-9_.-]{0,62}");
  }

  /** Returns the label that a resource name encodes, or null if it is not a label. */
  public static String labelIn(String resource) {
    return resource.startsWith(LABEL_PREFIX) ? resource.substring(LABEL_PREFIX.length()) : null;
  }

  /**
   * Describes the first requested label or resource that exceeds a node's total, or returns null if
   * there is none. Ignores cores and memory, which can be oversubscribed.
   */
  public String lackedBy(Resources nodeTotal) {
    for (Map.Entry<String, Double> entry : amounts.entrySet()) {
      String name = entry.getKey();
      boolean isHardLimit =
          !name.equals(CORES) && !name.equals(MEMORY_MB) && !name.equals(NODE_CORES);
      if (isHardLimit && entry.getValue() > nodeTotal.supplyOf(name)) {
        return labelIn(name) == null ? name : "the label " + labelIn(name);
      }
    }
    return null;
  }

  /** Returns the amount of a resource, or 0 if it is absent. */
  public double get(String name) {
    return amounts.getOrDefault(name, 0.0);
  }

  /** Returns the number of cores. */
  public double cores() {
    return get(CORES);
  }

  /** Returns the memory in MiB. */
  public double memoryMb() {
    return get(MEMORY_MB);
  }

  /** Returns the per-resource sum. */
  public Resources plus(Resources other) {
    return combine(other, Double::sum);
  }

  /** Returns the per-resource difference, which may be negative. */
  public Resources minus(Resources other) {
    return combine(other, (a, b) -> a - b);
  }

  /** Returns the per-resource minimum, with negative amounts raised to 0. */
  public Resources least(Resources other) {
    SortedMap<String, Double> result = new TreeMap<>(amounts);
    result.replaceAll((name, amount) -> Math.max(0, Math.min(amount, other.get(name))));
    return new Resources(result);
  }

  /** True if no amount in this request exceeds the amount in {@code free}. */
  public boolean fits(Resources free) {
    for (Map.Entry<String, Double> entry : amounts.entrySet()) {
      if (entry.getValue() > free.supplyOf(entry.getKey())) {
        return false;
      }
    }
    return true;
  }

  /** Returns a copy with every amount multiplied by the factor. */
  public Resources times(int factor) {
    if (factor == 1) {
      return this;
    }
    SortedMap<String, Double> result = new TreeMap<>(amounts);
    result.replaceAll((name, amount) -> amount * factor);
    return new Resources(result);
  }

  private Resources combine(Resources other, DoubleBinaryOperator operator) {
    if (other.amounts.isEmpty()) {
      return this; // Fast path: most requests are empty.
    }
    SortedMap<String, Double> result = new TreeMap<>(amounts);
    other.amounts.forEach(
        (name, amount) -> result.put(name, operator.applyAsDouble(get(name), amount)));
    return new Resources(result);
  }
}
