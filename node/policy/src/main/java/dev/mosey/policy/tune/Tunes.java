package dev.mosey.policy.tune;

import dev.mosey.policy.partner.Partners;
import dev.mosey.protocol.api.TuneView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.TuneSet;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The effective tunes: explicit values over the defaults. A value from a newer version that this
 * version cannot parse is treated as unset, but is still propagated unchanged.
 *
 * @param tuneSet the versioned explicit values that nodes exchange
 */
public record Tunes(TuneSet tuneSet) {
  private static final double MIB = 1 << 20;

  /** The tunes with no explicit values. */
  public static final Tunes DEFAULTS = new Tunes(TuneSet.DEFAULTS);

  /** Returns the effective value in canonical form. */
  public String text(Tune tune) {
    String value = tuneSet.values().get(tune.wireName());
    if (value == null) {
      return tune.defaultValue();
    }
    try {
      return tune.normalise(value);
    } catch (IllegalArgumentException e) {
      return tune.defaultValue();
    }
  }

  /** True if the effective value differs from the default. */
  public boolean isSet(Tune tune) {
    return !text(tune).equals(tune.defaultValue());
  }

  /** Returns the effective value as a number in the tune's unit. */
  public double number(Tune tune) {
    return Double.parseDouble(text(tune));
  }

  /** Returns the effective value of a duration in milliseconds. */
  public long millis(Tune tune) {
    return Math.round(number(tune) * 1_000);
  }

  /** Returns the effective value of a size in bytes, or of a rate in bytes per second. */
  public double bytes(Tune tune) {
    return number(tune) * MIB;
  }

  /**
   * Validates changes and returns a one-line error per invalid tune, or an empty map. An empty
   * value resets a tune to its default.
   */
  public Map<String, String> validate(Map<String, String> changes) {
    Map<String, String> errors = new TreeMap<>();
    changes.forEach((name, value) -> {
      if (!Partners.isKey(name) && Tune.findByName(name).isEmpty()) {
        errors.put(name, "unknown tuning parameter '" + name + "'");
        return;
      }
      try {
        storedValue(name, value);
      } catch (IllegalArgumentException e) {
        errors.put(name, e.getMessage());
      }
    });
    if (errors.isEmpty()) {
      Tunes updated = with(changes, null);
      if (updated.number(Tune.MEMORY_HIGH) < updated.number(Tune.MEMORY_LOW)) {
        errors.put(
            changes.containsKey(Tune.MEMORY_HIGH.wireName())
                ? Tune.MEMORY_HIGH.wireName()
                : Tune.MEMORY_LOW.wireName(),
            "memory-high must not be lower than memory-low");
      }
      String overlap = updated.partners().findOverlap();
      if (overlap != null) {
        errors.put(changes.keySet().iterator().next(), overlap);
      }
    }
    return errors;
  }

  /**
   * Returns two tunes that contradict each other, or none. {@link #validate} prevents that on a
   * single node.
   */
  Set<String> findConflict() {
    return number(Tune.MEMORY_HIGH) < number(Tune.MEMORY_LOW)
        ? Set.of(Tune.MEMORY_HIGH.wireName(), Tune.MEMORY_LOW.wireName())
        : partners().findOverlappingKeys();
  }

  /** Returns the value to store, or an empty string for the default, which is not stored. */
  private static String storedValue(String name, String value) {
    if (Partners.isKey(name)) {
      return Partners.normalise(name, value);
    }
    Tune tune = Tune.findByName(name).orElseThrow();
    String normalised = value.isBlank() ? "" : tune.normalise(value);
    return normalised.equals(tune.defaultValue()) ? "" : normalised;
  }

  /** Returns the partner clusters, whose settings are propagated with the tunes. */
  public Partners partners() {
    return Partners.of(tuneSet.values());
  }

  /** Calls {@link #with(Map, NodeName, String, long)} with an unknown user and time. */
  public Tunes with(Map<String, String> changes, NodeName originNode) {
    return with(changes, originNode, /* user= */ null, /* epochMillis= */ 0);
  }

  /**
   * Returns the next version with the changes applied. The changes must have passed validation.
   *
   * @param originNode the node on which the change is made
   * @param user the requesting user, or null if unknown
   */
  public Tunes with(
      Map<String, String> changes, NodeName originNode, String user, long epochMillis) {
    Map<String, Long> changedAt = new TreeMap<>(tuneSet.changedAt());
    Map<String, String> values = new TreeMap<>(tuneSet.values());
    changes.forEach((name, value) -> {
      // A change supersedes the one that this node knows, even if its clock is behind.
      changedAt.put(name, Math.max(epochMillis, changedAt.getOrDefault(name, 0L) + 1));
      String normalised = storedValue(name, value);
      if (normalised.isEmpty()) {
        values.remove(name);
      } else {
        values.put(name, normalised);
      }
    });
    return new Tunes(new TuneSet(tuneSet.version() + 1, originNode, user, values, changedAt));
  }

  /**
   * Describes the changes since a version, as in {@code differential 0.3 -> 0.5, residency 5 ->
   * 10}.
   */
  public String changesSince(Tunes previous) {
    Stream<String> tuneChanges =
        Arrays.stream(Tune.values())
            .filter(tune -> !text(tune).equals(previous.text(tune)))
            .map(tune -> tune.wireName() + " " + previous.text(tune) + " -> " + text(tune));
    Set<String> keys = new TreeSet<>(tuneSet.values().keySet());
    keys.addAll(previous.tuneSet.values().keySet());
    Stream<String> partnerChanges =
        keys.stream()
            .filter(Partners::isKey)
            .filter(key -> !displayValue(key).equals(previous.displayValue(key)))
            .map(key -> key + " " + previous.displayValue(key) + " -> " + displayValue(key));
    return Stream.concat(tuneChanges, partnerChanges).collect(Collectors.joining(", "));
  }

  private String displayValue(String key) {
    return tuneSet.values().getOrDefault(key, "nothing");
  }

  /** Returns all tunes as shown to users. */
  public List<TuneView> views() {
    return Arrays.stream(Tune.values())
        .map(tune ->
            new TuneView(
                tune.wireName(),
                text(tune),
                tune.unit(),
                tune.defaultValue(),
                tune.range(),
                tune.description()))
        .toList();
  }
}
