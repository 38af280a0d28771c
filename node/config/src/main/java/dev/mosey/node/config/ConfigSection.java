package dev.mosey.node.config;

import static java.util.stream.Collectors.joining;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigOrigin;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import dev.mosey.protocol.option.ClockDuration;
import dev.mosey.protocol.option.TimeFactor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * Reads one section of the settings, for example {@code mosd.cluster}. A value that has the wrong
 * type or is out of range is reported to {@link ConfigProblems} and replaced by its default, so
 * that further errors can be found. Defaults and ranges come from the declaration of each setting;
 * see {@link SettingRange}.
 */
public final class ConfigSection {
  /** The value that tells the node to determine a setting automatically. */
  public static final String AUTO = "auto";

  private static final Map<String, Integer> SIZE_UNITS =
      Map.of("K", 1 << 10, "M", 1 << 20, "G", 1 << 30);

  private final String path;

  /** The section that declares the ranges. Differs from the path only in a named subsection. */
  private final String declarationPath;

  private final Config config;
  private final Config defaults;
  private final ConfigProblems problems;

  ConfigSection(String path, Config config, Config defaults, ConfigProblems problems) {
    this(path, path, config, defaults, problems);
  }

  private ConfigSection(
      String path,
      String declarationPath,
      Config config,
      Config defaults,
      ConfigProblems problems) {
    this.path = path;
    this.declarationPath = declarationPath;
    this.config = config;
    this.defaults = defaults;
    this.problems = problems;
  }

  /**
   * Returns the {@code mosd} section of the given settings, merged with the defaults. Errors are
   * reported to {@code problems}.
   */
  public static ConfigSection of(Config overrides, ConfigProblems problems) {
    Config defaults = ConfigFactory.defaultReference();
    return new ConfigSection(
        "mosd", overrides.withFallback(defaults).resolve(), defaults, problems);
  }

  /**
   * Reads settings for a caller that does not collect problems.
   *
   * @throws IllegalArgumentException with a one-line message that lists every error
   */
  public static <T> T readOrThrow(Config overrides, Function<ConfigSection, T> reader) {
    ConfigProblems problems = new ConfigProblems();
    T result = reader.apply(of(overrides, problems));
    if (!problems.errors().isEmpty()) {
      throw new IllegalArgumentException(
          problems.errors().stream().map(ConfigProblems.Problem::message).collect(joining("; ")));
    }
    return result;
  }

  public ConfigSection subsection(String name) {
    return new ConfigSection(
        fullPath(name), declarationPath + "." + name, config, defaults, problems);
  }

  /**
   * Returns the per-user subsections by name, as in {@code users.ann { cores = 64 }}.
   *
   * @param fallbackKey the sibling section that supplies the values that a subsection omits
   */
  public Map<String, ConfigSection> namedSubsections(String key, String fallbackKey) {
    if (!(config.getValue(fullPath(key)) instanceof ConfigObject entries)) {
      problems.addError(
          locationPrefix(key) + fullPath(key) + " is a section and cannot be set to a value",
          "write " + fullPath(key) + " { ... }");
      return Map.of();
    }
    Set<String> knownKeys = defaults.getObject(fullPath(fallbackKey)).keySet();
    Map<String, ConfigSection> sections = new TreeMap<>();
    entries.forEach((name, value) -> {
      String location = ConfigProblems.describeOrigin(value.origin()) + ": ";
      String subsectionPath = fullPath(key) + "." + ConfigUtil.joinPath(name);
      if (!(value instanceof ConfigObject subsection)) {
        problems.addError(
            location + subsectionPath + " is a section and cannot be set to a value",
            "write " + subsectionPath + " { ... }");
      } else if (!knownKeys.containsAll(subsection.keySet())) {
        problems.addError(
            location
                + subsectionPath
                + " contains an unknown setting: expected one of "
                + String.join(", ", sorted(knownKeys)),
            "write " + fullPath(key) + ".NAME { ... }, and quote NAME if it contains dots");
      } else {
        sections.put(
            name,
            new ConfigSection(
                subsectionPath,
                fullPath(fallbackKey),
                config.withFallback(config.getValue(fullPath(fallbackKey)).atPath(subsectionPath)),
                defaults.withFallback(
                    defaults.getValue(fullPath(fallbackKey)).atPath(subsectionPath)),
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
    return read(key, source -> source.getString(fullPath(key)), value -> null, "a string");
  }

  /** Reads a boolean: {@code on, off, true, false, yes, no}. */
  public boolean flag(String key) {
    return read(key, source -> source.getBoolean(fullPath(key)), value -> null, "on or off");
  }

  /** Reads an integer within its declared range. */
  public int integer(String key) {
    return read(
        key,
        source ->
            isAutoDefault(source, key)
                ? range(key).min(Config::getInt)
                : source.getInt(fullPath(key)),
        value -> numberRangeError(key, value, Integer.MAX_VALUE),
        "a whole number");
  }

  /** Reads a number within its declared range. */
  public double number(String key) {
    return read(
        key,
        source ->
            isAutoDefault(source, key)
                ? range(key).min(Config::getDouble)
                : source.getDouble(fullPath(key)),
        value -> numberRangeError(key, value, Double.MAX_VALUE),
        "a number");
  }

  /** Reads a duration ({@code 500ms}, {@code 5m}, {@code "01:30:00"}) within its declared range. */
  public Duration duration(String key) {
    Duration value =
        read(
            key,
            source ->
                isAutoDefault(source, key)
                    ? Duration.ZERO
                    : ClockDuration.parse(source.getString(fullPath(key)))
                        .orElseGet(() -> source.getDuration(fullPath(key))),
            parsed -> durationRangeError(key, parsed),
            "a duration such as 500ms, 10s or 5m");
    String rawValue = String.valueOf(config.getValue(fullPath(key)).unwrapped()).strip();
    // A rejected value was replaced by the default, and its error already mentions the unit.
    if (!value.isZero()
        && rawValue.matches("\\d+(\\.\\d+)?")
        && (long) Double.parseDouble(rawValue) == value.toMillis()) {
      warnAboutMissingUnit(key, rawValue, "ms", "s");
    }
    boolean isDefault = config.getValue(fullPath(key)).equals(defaults.getValue(fullPath(key)));
    return isDefault ? TimeFactor.scale(value) : value;
  }

  /** Reads a {@link #duration} in milliseconds. */
  long millis(String key) {
    return duration(key).toMillis();
  }

  private String durationRangeError(String key, Duration value) {
    SettingRange range = range(key);
    Duration min = range.min(Config::getDuration);
    Duration max = range.max(Config::getDuration, Duration.ofNanos(Long.MAX_VALUE));
    return value.compareTo(min) < 0 || value.compareTo(max) > 0
        ? "must be between "
            + formatDuration(min)
            + " and "
            + formatDuration(max)
            + missingUnitHint(key, "milliseconds")
        : null;
  }

  /** Reads a size in bytes ({@code 64K}, {@code 2G}) within its declared range. */
  public long bytes(String key) {
    long value =
        read(
            key,
            source ->
                isAutoDefault(source, key)
                    ? range(key).min(Config::getBytes)
                    : source.getBytes(fullPath(key)),
            parsed -> bytesRangeError(key, parsed),
            "a size such as 64K, 512M or 2G");
    warnIfSizeLacksUnit(key, value);
    return value;
  }

  /** Reads a size whose declared range ends below 2 GiB. */
  public int bytesAsInt(String key) {
    return Math.toIntExact(bytes(key));
  }

  /**
   * Warns about a size without a unit if adding one would bring it closer to the default. For
   * example, {@code 64} probably does not mean bytes when the default is 16M.
   */
  private void warnIfSizeLacksUnit(String key, long value) {
    String rawValue = String.valueOf(config.getValue(fullPath(key)).unwrapped()).strip();
    if (value <= 0 || !rawValue.matches("\\d+") || !rawValue.equals(Long.toString(value))) {
      return;
    }
    double defaultValue;
    try {
      defaultValue = defaults.getBytes(fullPath(key));
    } catch (ConfigException defaultIsAuto) {
      return;
    }
    String nearestUnit = null;
    double distance = Math.abs(Math.log(value / defaultValue));
    for (Map.Entry<String, Integer> candidate : SIZE_UNITS.entrySet()) {
      double candidateDistance =
          Math.abs(Math.log(value * (double) candidate.getValue() / defaultValue));
      if (candidateDistance < distance) {
        nearestUnit = candidate.getKey();
        distance = candidateDistance;
      }
    }
    if (defaultValue > 0 && nearestUnit != null) {
      warnAboutMissingUnit(key, rawValue, "B", nearestUnit);
    }
  }

  private void warnAboutMissingUnit(String key, String value, String unit, String likelyUnit) {
    problems.addWarning(
        locationPrefix(key)
            + fullPath(key)
            + " = "
            + value
            + " has no unit and is read as "
            + value
            + unit,
        "write "
            + value
            + likelyUnit
            + " if you meant that, or "
            + value
            + unit
            + " to silence this warning");
  }

  /**
   * Returns a suffix for an error message if the value has no unit, and otherwise an empty string.
   */
  private String missingUnitHint(String key, String unit) {
    String rawValue = String.valueOf(config.getValue(fullPath(key)).unwrapped()).strip();
    return rawValue.matches("[1-9]\\d*") ? " (a number without a unit means " + unit + ")" : "";
  }

  private String bytesRangeError(String key, long value) {
    SettingRange range = range(key);
    long min = range.min(Config::getBytes);
    long max = range.max(Config::getBytes, Long.MAX_VALUE);
    return value < min || value > max
        ? "must be between " + min + " and " + max + " bytes" + missingUnitHint(key, "bytes")
        : null;
  }

  /**
   * Reads a list of strings. A string, as from a variable or {@code mosconf --set}, is also
   * accepted: either {@code a,b} or the file's {@code [a, b]}.
   */
  public List<String> list(String key) {
    return read(
        key, source -> toStringList(source.getValue(fullPath(key))), value -> null, "a list");
  }

  /**
   * Reads non-negative amounts by name. The form {@code gpu=2,licence=1}, as used in environment
   * variables and flags, is also accepted.
   */
  public Map<String, Double> amounts(String key) {
    return read(
        key,
        source -> amounts(source.getValue(fullPath(key))),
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
      return devices(config.getValue(fullPath(key)));
    } catch (IllegalArgumentException e) {
      return Map.of(); // The error is reported when the amounts are read.
    }
  }

  /**
   * Reads a string and parses it. Records an error and returns null if parsing fails.
   *
   * @param parser throws an IllegalArgumentException with a user-facing message for invalid input
   */
  public <T> T parse(String key, Function<String, T> parser) {
    String text = text(key);
    try {
      return parser.apply(text);
    } catch (IllegalArgumentException e) {
      problems.addError(locationPrefix(key) + e.getMessage(), null);
      return null;
    }
  }

  /** Returns true if the value is {@value #AUTO}. */
  public boolean isAuto(String key) {
    ConfigValue value = config.getValue(fullPath(key));
    return AUTO.equals(value.unwrapped());
  }

  /**
   * Returns true when reading a default of {@value #AUTO}. Any number can stand in for such a
   * default, because the replacement of an invalid value is never used.
   */
  private boolean isAutoDefault(Config source, String key) {
    return source == defaults && AUTO.equals(source.getValue(fullPath(key)).unwrapped());
  }

  /** Returns true if the key was set explicitly, even to its default value. */
  public boolean isSet(String key) {
    return !ConfigProblems.isDefault(config.getValue(fullPath(key)).origin());
  }

  /** Records an error, prefixed with the location where the key was set. */
  public void addError(String key, String message, String hint) {
    problems.addError(locationPrefix(key) + message, hint);
  }

  private <T> T read(
      String key, Function<Config, T> reader, Function<T, String> validator, String expected) {
    try {
      T value = reader.apply(config);
      // A test validates the built-in defaults, so startup need not parse their ranges.
      String error = isBuiltIn(key) ? null : validator.apply(value);
      if (error == null) {
        return value;
      }
      problems.addError(locationPrefix(key) + invalidValuePrefix(key) + error, null);
    } catch (ConfigException | IllegalArgumentException wrongType) {
      problems.addError(
          locationPrefix(key) + invalidValuePrefix(key) + "expected " + expected, null);
    }
    return reader.apply(defaults);
  }

  private boolean isBuiltIn(String key) {
    ConfigOrigin origin = config.getValue(fullPath(key)).origin();
    return origin.resource() != null && ConfigProblems.isDefault(origin);
  }

  private String locationPrefix(String key) {
    return ConfigProblems.describeOrigin(config.getValue(fullPath(key)).origin()) + ": ";
  }

  private String invalidValuePrefix(String key) {
    return "invalid value '"
        + config.getValue(fullPath(key)).unwrapped()
        + "' for "
        + fullPath(key)
        + ": ";
  }

  private SettingRange range(String key) {
    return SettingRange.of(declarationPath + "." + key);
  }

  private String fullPath(String key) {
    return path + "." + key;
  }

  private String numberRangeError(String key, double value, double typeMax) {
    SettingRange range = range(key);
    double min = range.min(Config::getDouble);
    double max = range.max(Config::getDouble, typeMax);
    return value >= min && value <= max
        ? null
        : "must be between " + formatNumber(min) + " and " + formatNumber(max);
  }

  private static String formatNumber(double value) {
    return value == Math.rint(value) ? String.valueOf((long) value) : String.valueOf(value);
  }

  private static String formatDuration(Duration duration) {
    long millis = duration.toMillis();
    return millis % 1000 == 0 ? millis / 1000 + "s" : millis + "ms";
  }

  private static List<String> toStringList(ConfigValue value) {
    List<String> strings = new ArrayList<>();
    if (parseIfBracketed(value) instanceof ConfigList list) {
      for (ConfigValue item : list) {
        if (item.unwrapped() == null || item instanceof ConfigObject) {
          throw new IllegalArgumentException("not a string");
        }
        strings.add(String.valueOf(item.unwrapped()));
      }
    } else if (value instanceof ConfigObject) {
      throw new IllegalArgumentException("not a list");
    } else {
      for (String item : String.valueOf(value.unwrapped()).split(",")) {
        if (!item.isBlank()) {
          strings.add(item.strip());
        }
      }
    }
    return List.copyOf(strings);
  }

  private static ConfigValue parseIfBracketed(ConfigValue value) {
    if (!(value.unwrapped() instanceof String text) || !text.strip().matches("(?s)\\[.*]")) {
      return value;
    }
    try {
      return ConfigFactory.parseString("list = " + text).getValue("list");
    } catch (ConfigException notAList) {
      return value; // An IPv6 address has brackets too.
    }
  }

  private static Map<String, List<String>> devices(ConfigValue value) {
    Map<String, List<String>> devices = new TreeMap<>();
    if (value instanceof ConfigObject object) {
      object.forEach((name, resource) -> {
        if (resource instanceof ConfigObject deviceSection) {
          if (!deviceSection.keySet().equals(Set.of("devices"))) {
            throw new IllegalArgumentException("not a list of devices");
          }
          devices.put(
              name, toStringList(deviceSection.get("devices")).stream().distinct().toList());
        }
      });
    }
    return Map.copyOf(devices);
  }

  private static Map<String, Double> amounts(ConfigValue value) {
    Map<String, Double> amounts = new TreeMap<>();
    if (value instanceof ConfigObject object) {
      object.forEach((name, amount) ->
          amounts.put(
              name,
              amount instanceof ConfigObject
                  ? (double) devices(object).get(name).size()
                  : Double.valueOf(String.valueOf(amount.unwrapped()))));
    } else {
      for (String item : toStringList(value)) {
        int separator = item.indexOf('=');
        if (separator < 1) {
          throw new IllegalArgumentException("expected NAME=N");
        }
        amounts.put(
            item.substring(0, separator).strip(), Double.valueOf(item.substring(separator + 1)));
      }
    }
    return Map.copyOf(amounts);
  }
}
