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
 * Reads one section of the settings, for instance {@code mosd.cluster}. A value of the wrong type
 * or out of its range is reported to the {@link ConfigProblems}, and the default stands in, so that
 * reading goes on and finds the next one. Every key must have a default in {@code reference.conf}.
 */
public final class ConfigSection {
  /** The value of a key for "this node finds out by itself". */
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
   * The section {@code mosd} of these settings over the shipped defaults; what is wrong goes to
   * {@code problems}.
   */
  public static ConfigSection of(Config given, ConfigProblems problems) {
    Config defaults = ConfigFactory.defaultReference();
    return new ConfigSection("mosd", given.withFallback(defaults).resolve(), defaults, problems);
  }

  /**
   * Reads from settings that nobody waits to hear of.
   *
   * @throws IllegalArgumentException with one line that names every problem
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

  /** A section in this one. */
  public ConfigSection in(String name) {
    return new ConfigSection(path + "." + name, config, defaults, problems);
  }

  /**
   * The sections of single users, by name: {@code users.ann { cores = 64 }}.
   *
   * @param usual the section beside it that has what one of them leaves out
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

  /** Text; never null, possibly empty. */
  public String text(String key) {
    return read(key, from -> from.getString(at(key)), value -> null, "a string");
  }

  /** Whether something is on: {@code on, off, true, false, yes, no}. */
  public boolean flag(String key) {
    return read(key, from -> from.getBoolean(at(key)), value -> null, "on or off");
  }

  /** A whole number between {@code least} and {@code most}, both inclusive. */
  public int whole(String key, int least, int most) {
    return read(
        key,
        from -> isAutoIn(from, key) ? least : from.getInt(at(key)),
        value -> range(value, least, most),
        "a whole number");
  }

  /** A number between {@code least} and {@code most}, both inclusive. */
  public double number(String key, double least, double most) {
    return read(
        key,
        from -> isAutoIn(from, key) ? least : from.getDouble(at(key)),
        value -> range(value, least, most),
        "a number");
  }

  /** A length of time ({@code 500ms}, {@code 10s}, {@code 5m}) within these bounds, inclusive. */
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

  /** A size in bytes ({@code 64K}, {@code 2G}) within these bounds, inclusive. */
  public long bytes(String key, long least, long most) {
    long read = bytesAsWritten(key, least, most);
    doubt(key, read, "B", () -> defaults.getBytes(at(key)), SIZES);
    return read;
  }

  /**
   * Warns of a number without a unit that would come far nearer to the default with one: {@code 90}
   * for a time of a minute is hardly meant as milliseconds. It stays what it has always been.
   *
   * @param read what it is taken for
   * @param usual the default, in the same unit
   * @param units those in which it may be meant, by what they are worth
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

  /** What is added to a refusal where the lack of a unit may be its cause. */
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

  /** A list of texts; a text with commas is taken as one, as environment variables have it. */
  public List<String> list(String key) {
    return read(key, from -> texts(from.getValue(at(key))), value -> null, "a list");
  }

  /**
   * Amounts by name, not negative; {@code gpu=2,licence=1} is taken as well, as environment
   * variables and flags have it.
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

  /** Those of the {@link #amounts} that name each piece: {@code fpga.devices = [/dev/fpga0]}. */
  public Map<String, List<String>> devices(String key) {
    try {
      return devices(config.getValue(at(key)));
    } catch (IllegalArgumentException refused) {
      return Map.of(); // as the amounts are
    }
  }

  /**
   * What this text means.
   *
   * @param meaning throws an IllegalArgumentException whose message is a sentence for the user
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

  /** Whether the user left it to this node: the value is {@value #AUTO}. */
  public boolean isAuto(String key) {
    ConfigValue value = config.getValue(at(key));
    return AUTO.equals(value.unwrapped());
  }

  /** A default may be {@value #AUTO}: what a refused value is replaced by is never used. */
  private boolean isAutoIn(Config from, String key) {
    return from == defaults && AUTO.equals(from.getValue(at(key)).unwrapped());
  }

  /** Whether somebody set it, be it to the default. */
  public boolean isSet(String key) {
    return !ConfigProblems.isDefault(config.getValue(at(key)).origin());
  }

  /** Reports something about a key, with the place where it was set. */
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
          throw new IllegalArgumentException("not a text");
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
