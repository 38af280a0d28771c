package dev.mosey.node.config;

import static java.util.stream.Collectors.joining;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Reads one section of the settings, for example {@code mosd.cluster}. A value that has the wrong
 * type or is out of range is reported to {@link ConfigProblems} and replaced by its default, so
 * that further errors can be found. Every key must have a default in {@code reference.conf}.
 */
public final class ConfigSection {
  /** The value that tells the node to determine a setting automatically. */
  public static final String AUTO = "auto";

  private static final Map<String, Integer> SECONDS = Map.of("s", 1000);
  private static final Map<String, Integer> SIZES =
      Map.of("K", 1 << 10, "M", 1 << 20, "G", 1 << 30);

  private final String path;
  private final Config config;
  private final Config defaults;
  private final ConfigProblems problems;

  ConfigSection(String path, Config config, Config defaults, ConfigProblems problems) {
    this.path = path;
    this.config = config;
    this.defaults = defaults;
    this.problems = problems;
  }

  /**
   * Returns the {@code mosd} section of the given settings, merged with the defaults. Errors are
   * reported to {@code problems}.
   */
  public static ConfigSection of(Config given, ConfigProblems problems) {
    Config defaults = ConfigFactory.defaultReference();
    return new ConfigSection("mosd", given.withFallback(defaults).resolve(), defaults, problems);
  }

  /**
   * Reads settings for a caller that does not collect problems.
   *
   * @throws IllegalArgumentException with a one-line message that lists every error
   */
  public static <T> T checked(Config given, Function<ConfigSection, T> reader) {
    ConfigProblems problems = new ConfigProblems();
    T read = reader.apply(of(given, problems));
    if (!problems.refusals().isEmpty()) {
      throw new IllegalArgumentException(
          problems.refusals().stream().map(ConfigProblems.Problem::what).collect(joining("; ")));
    }
    return read;
  }

  public ConfigSection in(String name) {
    return new ConfigSection(path + "." + name, config, defaults, problems);
  }

  /**
   * Returns the per-user subsections by name, as in {@code users.ann { cores = 64 }}.
   *
   * @param usual the sibling section that supplies the values that a subsection omits
   */
  public Map<String, ConfigSection> named(String key, String usual) {
    if (!(config.getValue(at(key)) instanceof ConfigObject all)) {
      problems.refuse(
          where(key) + at(key) + " is a section and cannot be set to a value",
          "write " + at(key) + " { ... }");
      return Map.of();
    }
    Set<String> known = defaults.getObject(at(usual)).keySet();
    Map<String, ConfigSection> sections = new TreeMap<>();
    all.forEach(
        (name, value) -> {
          String place = ConfigProblems.place(value.origin()) + ": ";
          String inner = at(key) + "." + ConfigUtil.joinPath(name);
          if (!(value instanceof ConfigObject given)) {
            problems.refuse(
                place + inner + " is a section and cannot be set to a value",
                "write " + inner + " { ... }");
          } else if (!known.containsAll(given.keySet())) {
            problems.refuse(
                place
                    + inner
                    + " contains an unknown setting: expected one of "
                    + String.join(", ", sorted(known)),
                "write " + at(key) + ".NAME { ... }, and quote NAME if it contains dots");
          } else {
            sections.put(
                name,
                new ConfigSection(
                    inner,
                    config.withFallback(config.getValue(at(usual)).atPath(inner)),
                    defaults.withFallback(defaults.getValue(at(usual)).atPath(inner)),
                    problems));
          }
        });
    return sections;
  }

  private static Set<String> sorted(Set<String> names) {
    return new TreeSet<>(names);
  }

  /** Reads a string, which may be empty but is never null. */
  public String text(String key) {
    return read(key, from -> from.getString(at(key)), value -> null, "a string");
  }

  /** Reads a boolean: {@code on, off, true, false, yes, no}. */
  public boolean flag(String key) {
    return read(key, from -> from.getBoolean(at(key)), value -> null, "on or off");
  }

  /** Reads an integer between {@code least} and {@code most}, inclusive. */
  public int whole(String key, int least, int most) {
    return read(
        key,
        from -> isAutoIn(from, key) ? least : from.getInt(at(key)),
        value -> range(value, least, most),
        "a whole number");
  }

  /** Reads a number between {@code least} and {@code most}, inclusive. */
  public double number(String key, double least, double most) {
    return read(
        key,
        from -> isAutoIn(from, key) ? least : from.getDouble(at(key)),
        value -> range(value, least, most),
        "a number");
  }

  /**
   * Reads a duration ({@code 500ms}, {@code 10s}, {@code 5m}) within the given bounds, inclusive.
   */
  public Duration duration(String key, Duration least, Duration most) {
    Duration read = durationAsWritten(key, least, most);
    doubt(key, read.toMillis(), "ms", () -> defaults.getDuration(at(key)).toMillis(), SECONDS);
    return read;
  }

  private Duration durationAsWritten(String key, Duration least, Duration most) {
    return read(
        key,
        from -> from.getDuration(at(key)),
        value ->
            value.compareTo(least) < 0 || value.compareTo(most) > 0
                ? "must be between "
                    + words(least)
                    + " and "
                    + words(most)
                    + alone(key, "milliseconds")
                : null,
        "a duration such as 500ms, 10s or 5m");
  }

  /** Reads a size in bytes ({@code 64K}, {@code 2G}) within the given bounds, inclusive. */
  public long bytes(String key, long least, long most) {
    long read = bytesAsWritten(key, least, most);
    doubt(key, read, "B", () -> defaults.getBytes(at(key)), SIZES);
    return read;
  }

  /**
   * Warns about a number without a unit if adding a unit would bring it closer to the default. For
   * example, {@code 90} probably does not mean milliseconds when the default is one minute. The
   * parsed value is not changed.
   *
   * @param read the parsed value
   * @param usual the default, in the same unit
   * @param units the candidate units and their multipliers
   */
  private void doubt(
      String key, long read, String unit, LongSupplier usual, Map<String, Integer> units) {
    String written = String.valueOf(config.getValue(at(key)).unwrapped()).strip();
    if (read <= 0 || !written.matches("\\d+") || !written.equals(Long.toString(read))) {
      return;
    }
    double wanted;
    try {
      wanted = usual.getAsLong();
    } catch (ConfigException leftToTheNode) {
      return;
    }
    String nearest = null;
    double distance = Math.abs(Math.log(read / wanted));
    for (Map.Entry<String, Integer> each : units.entrySet()) {
      double other = Math.abs(Math.log(read * (double) each.getValue() / wanted));
      if (other < distance) {
        nearest = each.getKey();
        distance = other;
      }
    }
    if (wanted > 0 && nearest != null) {
      problems.warn(
          where(key) + at(key) + " = " + read + " has no unit and is read as " + read + unit,
          "write "
              + read
              + nearest
              + " if you meant that, or "
              + read
              + unit
              + " to silence this warning");
    }
  }

  /**
   * Returns a suffix for an error message if the value has no unit, and otherwise an empty string.
   */
  private String alone(String key, String unit) {
    String written = String.valueOf(config.getValue(at(key)).unwrapped()).strip();
    return written.matches("[1-9]\\d*") ? " (a number without a unit means " + unit + ")" : "";
  }

  private long bytesAsWritten(String key, long least, long most) {
    return read(
        key,
        from -> from.getBytes(at(key)),
        value ->
            value < least || value > most
                ? "must be between " + least + " and " + most + " bytes" + alone(key, "bytes")
                : null,
        "a size such as 64K, 512M or 2G");
  }

  /**
   * Reads a list of strings. A comma-separated string, as used in environment variables, is also
   * accepted.
   */
  public List<String> list(String key) {
    return read(key, from -> texts(from.getValue(at(key))), value -> null, "a list");
  }

  /**
   * Reads non-negative amounts by name. The form {@code gpu=2,licence=1}, as used in environment
   * variables and flags, is also accepted.
   */
  public Map<String, Double> amounts(String key) {
    return read(
        key,
        from -> amounts(from.getValue(at(key))),
        value ->
            value.values().stream().anyMatch(amount -> amount < 0 || amount.isNaN())
                ? "must not be negative"
                : null,
        "named amounts such as gpu = 2 or fpga.devices = [/dev/fpga0]");
  }

  /**
   * Returns the {@link #amounts} that list individual devices, as in {@code fpga.devices =
   * [/dev/fpga0]}.
   */
  public Map<String, List<String>> devices(String key) {
    try {
      return devices(config.getValue(at(key)));
    } catch (IllegalArgumentException refused) {
      return Map.of(); // The error is reported when the amounts are read.
    }
  }

  /**
   * Reads a string and parses it. Records an error and returns null if parsing fails.
   *
   * @param meaning throws an IllegalArgumentException with a user-facing message for invalid input
   */
  public <T> T parsed(String key, Function<String, T> meaning) {
    String text = text(key);
    try {
      return meaning.apply(text);
    } catch (IllegalArgumentException refused) {
      problems.refuse(where(key) + refused.getMessage(), null);
      return null;
    }
  }

  /** Returns true if the value is {@value #AUTO}. */
  public boolean isAuto(String key) {
    ConfigValue value = config.getValue(at(key));
    return AUTO.equals(value.unwrapped());
  }

  /**
   * Returns true when reading a default of {@value #AUTO}. Any number can stand in for such a
   * default, because the replacement of an invalid value is never used.
   */
  private boolean isAutoIn(Config from, String key) {
    return from == defaults && AUTO.equals(from.getValue(at(key)).unwrapped());
  }

  /** Returns true if the key was set explicitly, even to its default value. */
  public boolean isSet(String key) {
    return !ConfigProblems.isDefault(config.getValue(at(key)).origin());
  }

  /** Records an error, prefixed with the location where the key was set. */
  public void refuse(String key, String what, String hint) {
    problems.refuse(where(key) + what, hint);
  }

  private <T> T read(
      String key, Function<Config, T> reader, Function<T, String> objection, String expected) {
    try {
      T value = reader.apply(config);
      String refused = objection.apply(value);
      if (refused == null) {
        return value;
      }
      problems.refuse(where(key) + invalidValue(key) + refused, null);
    } catch (ConfigException | IllegalArgumentException wrongType) {
      problems.refuse(where(key) + invalidValue(key) + "expected " + expected, null);
    }
    return reader.apply(defaults);
  }

  private String where(String key) {
    return ConfigProblems.place(config.getValue(at(key)).origin()) + ": ";
  }

  private String invalidValue(String key) {
    return "invalid value '" + config.getValue(at(key)).unwrapped() + "' for " + at(key) + ": ";
  }

  private String at(String key) {
    return path + "." + key;
  }

  private static String range(double value, double least, double most) {
    return value >= least && value <= most
        ? null
        : "must be between " + plain(least) + " and " + plain(most);
  }

  private static String plain(double value) {
    return value == Math.rint(value) ? String.valueOf((long) value) : String.valueOf(value);
  }

  private static String words(Duration duration) {
    long millis = duration.toMillis();
    return millis % 1000 == 0 ? millis / 1000 + "s" : millis + "ms";
  }

  private static List<String> texts(ConfigValue value) {
    List<String> texts = new ArrayList<>();
    if (value instanceof ConfigList list) {
      for (ConfigValue each : list) {
        if (each.unwrapped() == null || each instanceof ConfigObject) {
          throw new IllegalArgumentException("not a string");
        }
        texts.add(String.valueOf(each.unwrapped()));
      }
    } else if (value instanceof ConfigObject) {
      throw new IllegalArgumentException("not a list");
    } else {
      for (String each : String.valueOf(value.unwrapped()).split(",")) {
        if (!each.isBlank()) {
          texts.add(each.strip());
        }
      }
    }
    return List.copyOf(texts);
  }

  private static Map<String, List<String>> devices(ConfigValue value) {
    Map<String, List<String>> devices = new TreeMap<>();
    if (value instanceof ConfigObject object) {
      object.forEach(
          (name, given) -> {
            if (given instanceof ConfigObject pieces) {
              if (!pieces.keySet().equals(Set.of("devices"))) {
                throw new IllegalArgumentException("not a list of devices");
              }
              devices.put(name, texts(pieces.get("devices")).stream().distinct().toList());
            }
          });
    }
    return Map.copyOf(devices);
  }

  private static Map<String, Double> amounts(ConfigValue value) {
    Map<String, Double> amounts = new TreeMap<>();
    if (value instanceof ConfigObject object) {
      object.forEach(
          (name, amount) ->
              amounts.put(
                  name,
                  amount instanceof ConfigObject
                      ? (double) devices(object).get(name).size()
                      : Double.valueOf(String.valueOf(amount.unwrapped()))));
    } else {
      for (String each : texts(value)) {
        int equals = each.indexOf('=');
        if (equals < 1) {
          throw new IllegalArgumentException("expected NAME=N");
        }
        amounts.put(each.substring(0, equals).strip(), Double.valueOf(each.substring(equals + 1)));
      }
    }
    return Map.copyOf(amounts);
  }
}
