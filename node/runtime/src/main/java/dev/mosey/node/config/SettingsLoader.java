package dev.mosey.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigOriginFactory;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import com.typesafe.config.ConfigValueType;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.Typeset;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Loads a node's settings. In order of precedence, they come from flags, environment variables
 * ({@code MOSD_...}), the configuration file and {@code reference.conf}. All errors are reported to
 * {@link ConfigProblems} with file and line.
 */
public final class SettingsLoader {
  private static final String ROOT = "mosd";
  private static final String VARIABLE = "MOSD_";
  private static final String OWN_FILE = "mosd.conf";

  /**
   * Variables that are read by launchers or the option parser and do not correspond to a setting.
   */
  private static final Set<String> OTHER_VARIABLES =
      Set.of("MOSD_CONFIG", "MOSD_HEAP", "MOSD_JAVA_OPTS", "MOSD_HOME", "MOSD_LOG_LEVEL");

  private static final Map<String, String> RENAMED =
      Map.of(
          "mosd.seeds", "mosd.seed",
          "mosd.roles", "mosd.role",
          "mosd.labels", "mosd.label",
          "mosd.resources", "mosd.resource");

  private final Config reference;
  private final Map<String, ConfigValue> known = new TreeMap<>();
  private final List<String> noSections = new ArrayList<>();
  private final Map<String, String> environment;
  private final ConfigProblems problems;

  private SettingsLoader(Map<String, String> environment, ConfigProblems problems) {
    this.reference = ConfigFactory.defaultReference();
    this.environment = environment;
    this.problems = problems;
    collect(ROOT, reference.getObject(ROOT));
  }

  /**
   * Loads and validates the settings.
   *
   * @param flags command-line values by key relative to {@code mosd}, each a string or a list of
   *     strings
   * @param file the configuration file, or null
   * @param environment the process environment
   * @param problems collects errors and warnings; the result must not be used if there are errors
   */
  public static NodeSettings load(
      Map<String, Object> flags,
      Path file,
      Map<String, String> environment,
      ConfigProblems problems) {
    SettingsLoader loader = new SettingsLoader(environment, problems);
    Config given =
        flagged(flags)
            .withFallback(loader.fromEnvironment())
            .withFallback(file == null ? ConfigFactory.empty() : loader.fromFile(file));
    Config all = given.withFallback(loader.reference);
    ConfigSection mosd = new ConfigSection(ROOT, all, loader.reference, problems);
    return NodeSettings.read(mosd, new DefaultPaths(environment), given);
  }

  /** Returns true if the key, which includes the {@code mosd.} prefix, names a setting. */
  public static boolean isSetting(String key) {
    return new SettingsLoader(Map.of(), new ConfigProblems()).known.containsKey(key);
  }

  /**
   * Returns the path of the configuration file: the explicit file, else {@code MOSD_CONFIG}, else
   * {@code mosd.conf} in the key directory, which need not exist.
   *
   * @param named the value of {@code --config}, or null
   * @param keyDirectory the value of {@code --key-dir}, or null
   * @param environment the process environment
   */
  public static Path fileOf(Path named, String keyDirectory, Map<String, String> environment) {
    String variable = environment.getOrDefault("MOSD_CONFIG", "");
    if (named != null || !variable.isEmpty()) {
      return named != null ? named : Path.of(variable);
    }
    DefaultPaths places = new DefaultPaths(environment);
    String directory =
        keyDirectory != null ? keyDirectory : environment.getOrDefault("MOSD_KEY_DIR", "");
    boolean usual = directory.isEmpty() || directory.equals(ConfigSection.AUTO);
    return (usual ? places.keyDirectory() : places.absolute(directory)).resolve(OWN_FILE);
  }

  /**
   * Like {@link #fileOf}, but returns null if no file was specified and the default file does not
   * exist.
   *
   * @param named the value of {@code --config}, or null
   * @param keyDirectory the value of {@code --key-dir}, or null
   * @param environment the process environment
   */
  public static Path fileToRead(Path named, String keyDirectory, Map<String, String> environment) {
    Path file = fileOf(named, keyDirectory, environment);
    boolean own = named == null && environment.getOrDefault("MOSD_CONFIG", "").isEmpty();
    return own && !Files.exists(file) ? null : file;
  }

  private static Config flagged(Map<String, Object> flags) {
    Config config = ConfigFactory.empty();
    for (Map.Entry<String, Object> flag : flags.entrySet()) {
      ConfigValue value =
          ConfigValueFactory.fromAnyRef(flag.getValue())
              .withOrigin(ConfigOriginFactory.newSimple("--" + flag.getKey()));
      config = config.withValue(ROOT + "." + flag.getKey(), value);
    }
    return config;
  }

  private Config fromEnvironment() {
    Map<String, String> keyOf = new TreeMap<>();
    known.keySet().forEach(key -> keyOf.put(variable(key), key));
    Config config = ConfigFactory.empty();
    for (Map.Entry<String, String> each : new TreeMap<>(environment).entrySet()) {
      String variable = each.getKey();
      String key = keyOf.get(variable);
      if (key != null && !each.getValue().isEmpty()) {
        ConfigValue value =
            ConfigValueFactory.fromAnyRef(each.getValue())
                .withOrigin(ConfigOriginFactory.newSimple(variable));
        config = config.withValue(key, value);
      } else if (key == null
          && variable.startsWith(VARIABLE)
          && !OTHER_VARIABLES.contains(variable)) {
        problems.warn(
            "ignoring environment variable " + variable + ": no such setting",
            Nearest.hint(variable, keyOf.keySet()));
      }
    }
    return config;
  }

  private Config fromFile(Path file) {
    try {
      Config config = ConfigFile.read(file).resolve();
      for (Map.Entry<String, String> renamed : RENAMED.entrySet()) {
        config = withNewName(config, renamed.getKey(), renamed.getValue());
      }
      checkKnown("", config.root());
      config.entrySet().forEach(each -> checkTyped(each.getKey(), each.getValue()));
      for (String each : noSections) {
        // Fall back to the section's defaults, so that further errors can be found.
        config = config.withoutPath(each);
      }
      return config;
    } catch (ConfigException.IO | IOException | UncheckedIOException unreadable) {
      problems.refuse(
          "cannot read configuration file '" + file + "'",
          "check that the file exists and that you have permission to read it");
    } catch (ConfigException malformed) {
      if (malformed.getCause() instanceof NotText unclear) {
        String name = malformed.getMessage();
        problems.refuse(
            unclear.what(name), unclear.hint(name, "use a plain text file for the configuration"));
        return ConfigFactory.empty();
      }
      String message =
          malformed.getMessage().lines().findFirst().orElse("cannot parse the configuration file");
      problems.refuse(
          message.replaceFirst("^(.*?): (\\d+): ", "$1:$2: "),
          "fix this error and try again; the rest of the file has not been checked");
    }
    return ConfigFactory.empty();
  }

  /**
   * Rejects values that start with a typographic character. Curly quotes, for example, would become
   * part of the value.
   */
  private void checkTyped(String key, ConfigValue value) {
    if (value instanceof ConfigList list) {
      list.forEach(each -> checkTyped(key, each));
    } else if (value.unwrapped() instanceof String text && !text.isEmpty()) {
      String sign = Typeset.sign(text.charAt(0));
      if (sign != null) {
        problems.refuse(
            ConfigProblems.place(value.origin()) + ": the value of " + key + " begins with " + sign,
            "retype the value with plain ASCII quotes, dashes and spaces");
      }
    }
  }

  private Config withNewName(Config config, String oldName, String newName) {
    if (!config.hasPath(oldName)) {
      return config;
    }
    ConfigValue value = config.getValue(oldName);
    problems.warn(
        ConfigProblems.place(value.origin()) + ": " + oldName + " has been renamed to " + newName,
        "use the new name; the old one still works");
    Config without = config.withoutPath(oldName);
    return without.hasPath(newName) ? without : without.withValue(newName, value);
  }

  private void checkKnown(String prefix, ConfigObject object) {
    for (Map.Entry<String, ConfigValue> entry : object.entrySet()) {
      String key = prefix + ConfigUtil.quoteString(entry.getKey()).replace("\"", "");
      ConfigValue value = entry.getValue();
      if (key.equals("pekko") || known.containsKey(key)) {
        continue;
      }
      boolean section = known.keySet().stream().anyMatch(each -> each.startsWith(key + "."));
      if (section && value instanceof ConfigObject inner) {
        checkKnown(key + ".", inner);
      } else if (section) {
        problems.refuse(
            ConfigProblems.place(value.origin())
                + ": "
                + key
                + " is a section and cannot be set to a value",
            "write " + key + " { ... }");
        noSections.add(key);
      } else {
        problems.refuse(
            ConfigProblems.place(value.origin()) + ": no such setting: " + key,
            Nearest.hint(key, known.keySet()));
      }
    }
  }

  private void collect(String path, ConfigObject object) {
    object.forEach(
        (name, value) -> {
          String key = path + "." + name;
          boolean section =
              value.valueType() == ConfigValueType.OBJECT && !((ConfigObject) value).isEmpty();
          if (section) {
            collect(key, (ConfigObject) value);
          } else {
            known.put(key, value);
          }
        });
  }

  /** Returns the deprecated alias of a key, or null if there is none. */
  static String formerName(String key) {
    for (Map.Entry<String, String> renamed : RENAMED.entrySet()) {
      if (renamed.getValue().equals(key)) {
        return renamed.getKey();
      }
    }
    return null;
  }

  /**
   * Returns the environment variable for a key, e.g. {@code MOSD_CLUSTER_STABLE_AFTER} for {@code
   * mosd.cluster.stable-after}.
   */
  public static String variable(String key) {
    return key.replace('.', '_').replace('-', '_').toUpperCase(Locale.ROOT);
  }
}
