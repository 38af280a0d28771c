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
 * @param set the versioned explicit values that nodes exchange
 */
public record Tunes(TuneSet set) {
  private static final double MIB = 1 << 20;

  /** The tunes with no explicit values. */
  public static final Tunes DEFAULTS = new Tunes(TuneSet.DEFAULTS);

  /** Returns the effective value in canonical form. */
  public String text(Tune tune) {
    String value = set.values().get(tune.wireName());
    if (value == null) {
      return tune.defaultValue();
    }
    try {
      return tune.normalise(value);
    } catch (IllegalArgumentException fromANewerVersion) {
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
  public Map<String, String> refusals(Map<String, String> wish) {
    Map<String, String> refused = new TreeMap<>();
    wish.forEach(
        (name, value) -> {
          if (!Partners.isKey(name) && Tune.named(name).isEmpty()) {
            refused.put(name, "unknown tuning parameter '" + name + "'");
            return;
          }
          try {
            usual(name, value);
          } catch (IllegalArgumentException outOfRange) {
            refused.put(name, outOfRange.getMessage());
          }
        });
    if (refused.isEmpty()) {
      Tunes then = with(wish, null);
      if (then.number(Tune.MEMORY_HIGH) < then.number(Tune.MEMORY_LOW)) {
        refused.put(
            wish.containsKey(Tune.MEMORY_HIGH.wireName())
                ? Tune.MEMORY_HIGH.wireName()
                : Tune.MEMORY_LOW.wireName(),
            "memory-high must not be lower than memory-low");
      }
      String overlap = then.partners().overlap();
      if (overlap != null) {
        refused.put(wish.keySet().iterator().next(), overlap);
      }
    }
    return refused;
  }

  /** Returns the value to store, or an empty string for the default, which is not stored. */
  private static String usual(String name, String value) {
    if (Partners.isKey(name)) {
      return Partners.normalise(name, value);
    }
    Tune tune = Tune.named(name).orElseThrow();
    String usual = value.isBlank() ? "" : tune.normalise(value);
    return usual.equals(tune.defaultValue()) ? "" : usual;
  }

  /** Returns the partner clusters, whose settings are propagated with the tunes. */
  public Partners partners() {
    return Partners.of(set.values());
  }

  /** Calls {@link #with(Map, NodeName, String)} with an unknown user. */
  public Tunes with(Map<String, String> wish, NodeName by) {
    return with(wish, by, null);
  }

  /**
   * Returns the next version with the changes applied. The changes must have passed validation.
   *
   * @param by the node on which the change is made
   * @param user the requesting user, or null if unknown
   */
  public Tunes with(Map<String, String> wish, NodeName by, String user) {
    Map<String, String> values = new TreeMap<>(set.values());
    wish.forEach(
        (name, value) -> {
          String usual = usual(name, value);
          if (usual.isEmpty()) {
            values.remove(name);
          } else {
            values.put(name, usual);
          }
        });
    return new Tunes(new TuneSet(set.version() + 1, by, user, values));
  }

  /**
   * Describes the changes since a version, as in {@code differential 0.3 -> 0.5, residency 5 ->
   * 10}.
   */
  public String changesSince(Tunes earlier) {
    Stream<String> tunes =
        Arrays.stream(Tune.values())
            .filter(tune -> !text(tune).equals(earlier.text(tune)))
            .map(tune -> tune.wireName() + " " + earlier.text(tune) + " -> " + text(tune));
    Set<String> keys = new TreeSet<>(set.values().keySet());
    keys.addAll(earlier.set.values().keySet());
    Stream<String> partners =
        keys.stream()
            .filter(Partners::isKey)
            .filter(key -> !value(key).equals(earlier.value(key)))
            .map(key -> key + " " + earlier.value(key) + " -> " + value(key));
    return Stream.concat(tunes, partners).collect(Collectors.joining(", "));
  }

  private String value(String key) {
    return set.values().getOrDefault(key, "nothing");
  }

  /** Returns all tunes as shown to users. */
  public List<TuneView> views() {
    return Arrays.stream(Tune.values())
        .map(
            tune ->
                new TuneView(
                    tune.wireName(),
                    text(tune),
                    tune.unit(),
                    tune.defaultValue(),
                    tune.range(),
                    tune.meaning()))
        .toList();
  }
}
