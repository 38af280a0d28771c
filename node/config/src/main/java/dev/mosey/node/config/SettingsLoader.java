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
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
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
  private static final String VARIABLE_PREFIX = "MOSD_";
  private static final String DEFAULT_FILE_NAME = "mosd.conf";

  /**
   * Variables that are read by launchers or the option parser and do not correspond to a setting.
   */
  private static final Set<String> NON_SETTING_VARIABLES =
      Set.of("MOSD_CONFIG", "MOSD_HEAP", "MOSD_JAVA_OPTS", "MOSD_HOME", "MOSD_LOG_LEVEL");

  private static final Map<String, String> RENAMED_KEYS =
      Map.of(
          "mosd.seeds", "mosd.seed",
          "mosd.roles", "mosd.role",
          "mosd.labels", "mosd.label",
          "mosd.resources", "mosd.resource");

  private final Config reference;
  private final Map<String, ConfigValue> knownSettings = new TreeMap<>();
  private final List<String> invalidPaths = new ArrayList<>();
  private final Map<String, String> environment;
  private final ConfigProblems problems;

  private SettingsLoader(Map<String, String> environment, ConfigProblems problems) {
    this.reference = ConfigFactory.defaultReference();
    this.environment = environment;
    this.problems = problems;
    collectSettings(ROOT, reference.getObject(ROOT));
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
    return load(flags, file, environment, /* keptName= */ null, problems);
  }

  /**
   * Loads the settings. Unless null, {@code keptName} replaces the host name as the default name.
   */
  public static NodeSettings load(
      Map<String, Object> flags,
      Path file,
      Map<String, String> environment,
      NodeName keptName,
      ConfigProblems problems) {
    SettingsLoader loader = new SettingsLoader(environment, problems);
    Config overrides =
        fromFlags(flags)
            .withFallback(loader.fromEnvironment())
            .withFallback(file == null ? ConfigFactory.empty() : loader.fromFile(file));
    Config mergedConfig = overrides.withFallback(loader.reference);
    ConfigSection mosd = new ConfigSection(ROOT, mergedConfig, loader.reference, problems);
    return NodeSettings.read(mosd, new DefaultPaths(environment), keptName, overrides);
  }

  /** Returns true if the key, which includes the {@code mosd.} prefix, names a setting. */
  public static boolean isSetting(String key) {
    return new SettingsLoader(Map.of(), new ConfigProblems()).knownSettings.containsKey(key);
  }

  /**
   * Returns the path of the configuration file: the explicit file, else {@code MOSD_CONFIG}, else
   * {@code mosd.conf} in the key directory, which need not exist.
   *
   * @param explicitFile the value of {@code --config}, or null
   * @param keyDirectory the value of {@code --key-dir}, or null
   * @param environment the process environment
   */
  public static Path configFilePath(
      Path explicitFile, String keyDirectory, Map<String, String> environment) {
    String variable = environment.getOrDefault("MOSD_CONFIG", "");
    if (explicitFile != null || !variable.isEmpty()) {
      return explicitFile != null ? explicitFile : Path.of(variable);
    }
    DefaultPaths defaultPaths = new DefaultPaths(environment);
    String directory =
        keyDirectory != null ? keyDirectory : environment.getOrDefault("MOSD_KEY_DIR", "");
    boolean isDefaultDirectory = directory.isEmpty() || directory.equals(ConfigSection.AUTO);
    return (isDefaultDirectory
            ? defaultPaths.keyDirectory()
            : defaultPaths.toAbsolutePath(directory))
        .resolve(DEFAULT_FILE_NAME);
  }

  /**
   * Like {@link #configFilePath}, but returns null if no file was specified and the default file
   * does not exist.
   *
   * @param explicitFile the value of {@code --config}, or null
   * @param keyDirectory the value of {@code --key-dir}, or null
   * @param environment the process environment
   */
  public static Path fileToRead(
      Path explicitFile, String keyDirectory, Map<String, String> environment) {
    Path file = configFilePath(explicitFile, keyDirectory, environment);
    boolean isDefaultFile =
        explicitFile == null && environment.getOrDefault("MOSD_CONFIG", "").isEmpty();
    return isDefaultFile && !Files.exists(file) ? null : file;
  }

  private static Config fromFlags(Map<String, Object> flags) {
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
    Map<String, String> keysByVariable = new TreeMap<>();
    knownSettings.keySet().forEach(key -> keysByVariable.put(variableName(key), key));
    Config config = ConfigFactory.empty();
    for (Map.Entry<String, String> entry : new TreeMap<>(environment).entrySet()) {
      String variable = entry.getKey();
      String key = keysByVariable.get(variable);
      if (key != null && !entry.getValue().isEmpty()) {
        ConfigValue value =
            ConfigValueFactory.fromAnyRef(entry.getValue())
                .withOrigin(ConfigOriginFactory.newSimple(variable));
        config = config.withValue(key, value);
      } else if (key == null
          && variable.startsWith(VARIABLE_PREFIX)
          && !NON_SETTING_VARIABLES.contains(variable)) {
        problems.addWarning(
            "ignoring environment variable " + variable + ": no such setting",
            Nearest.hint(variable, keysByVariable.keySet()));
      }
    }
    return config;
  }

  /** Resolves substitutions within the file if possible, and otherwise against the defaults too. */
  private Config resolve(Config file) {
    try {
      return file.resolve();
    } catch (ConfigException.UnresolvedSubstitution unresolved) {
      try {
        return file.resolveWith(file.withFallback(reference.withOnlyPath(ROOT)));
      } catch (ConfigException e) {
        throw unresolved; // resolveWith reports a key that is assigned twice as an internal error.
      }
    }
  }

  private Config fromFile(Path file) {
    try {
      Config config = resolve(ConfigFile.read(file));
      for (Map.Entry<String, String> rename : RENAMED_KEYS.entrySet()) {
        config = withNewName(config, rename.getKey(), rename.getValue());
      }
      checkKnownKeys("", config.root());
      config.entrySet().forEach(entry -> checkTypography(entry.getKey(), entry.getValue()));
      for (String path : invalidPaths) {
        // Fall back to the defaults, so that further errors can be found.
        config = config.withoutPath(path);
      }
      return config;
    } catch (SavedText.TooLargeException e) {
      problems.addError(
          "cannot read configuration file '" + file + "': " + e.getMessage(),
          "check that this is the intended file");
      return ConfigFactory.empty();
    } catch (ConfigException.IO | IOException | UncheckedIOException e) {
      problems.addError(
          "cannot read configuration file '" + file + "'",
          "check that the file exists and that you have permission to read it");
    } catch (ConfigException e) {
      if (e.getCause() instanceof NotText notText) {
        String name = e.getMessage();
        problems.addError(
            notText.what(name), notText.hint(name, "use a plain text file for the configuration"));
        return ConfigFactory.empty();
      }
      String message =
          e.getMessage().lines().findFirst().orElse("cannot parse the configuration file");
      problems.addError(
          message.replaceFirst("^(.*?): (\\d+): ", "$1:$2: "),
          "fix this error and try again; the rest of the file has not been checked");
    }
    return ConfigFactory.empty();
  }

  /**
   * Rejects values that start with a typographic character. Curly quotes, for example, would become
   * part of the value.
   */
  private void checkTypography(String key, ConfigValue value) {
    if (value instanceof ConfigList list) {
      list.forEach(item -> checkTypography(key, item));
    } else if (value.unwrapped() instanceof String text && !text.isEmpty()) {
      String characterName = Typeset.sign(text.charAt(0));
      if (characterName != null) {
        problems.addError(
            ConfigProblems.describeOrigin(value.origin())
                + ": the value of "
                + key
                + " begins with "
                + characterName,
            "retype the value with plain ASCII quotes, dashes and spaces");
      }
    }
  }

  private Config withNewName(Config config, String oldName, String newName) {
    if (!config.hasPath(oldName)) {
      return config;
    }
    ConfigValue value = config.getValue(oldName);
    problems.addWarning(
        ConfigProblems.describeOrigin(value.origin())
            + ": "
            + oldName
            + " has been renamed to "
            + newName,
        "use the new name; the old one still works");
    Config withoutOldName = config.withoutPath(oldName);
    return withoutOldName.hasPath(newName)
        ? withoutOldName
        : withoutOldName.withValue(newName, value);
  }

  private void checkKnownKeys(String prefix, ConfigObject object) {
    for (Map.Entry<String, ConfigValue> entry : object.entrySet()) {
      String key = prefix + ConfigUtil.quoteString(entry.getKey()).replace("\"", "");
      ConfigValue value = entry.getValue();
      if (key.equals("pekko")) {
        continue;
      }
      if (knownSettings.containsKey(key)) {
        checkNotNull(key, value);
        continue;
      }
      boolean isSection =
          knownSettings.keySet().stream().anyMatch(knownKey -> knownKey.startsWith(key + "."));
      if (isSection && value instanceof ConfigObject subsection) {
        checkKnownKeys(key + ".", subsection);
      } else if (isSection) {
        problems.addError(
            ConfigProblems.describeOrigin(value.origin())
                + ": "
                + key
                + " is a section and cannot be set to a value",
            "write " + key + " { ... }");
        invalidPaths.add(key);
      } else {
        problems.addError(
            ConfigProblems.describeOrigin(value.origin()) + ": no such setting: " + key,
            Nearest.hint(key, knownSettings.keySet()));
      }
    }
  }

  private void checkNotNull(String key, ConfigValue value) {
    if (value instanceof ConfigObject object) {
      object.forEach((name, child) -> checkNotNull(key + "." + ConfigUtil.joinPath(name), child));
    } else if (value.valueType() == ConfigValueType.NULL) {
      problems.addWarning(
          ConfigProblems.describeOrigin(value.origin())
              + ": ignoring "
              + key
              + ": the value is null",
          "set a value, or remove the entry to use the default");
      invalidPaths.add(key);
    }
  }

  private void collectSettings(String path, ConfigObject object) {
    object.forEach((name, value) -> {
      String key = path + "." + name;
      boolean isSection =
          value.valueType() == ConfigValueType.OBJECT && !((ConfigObject) value).isEmpty();
      if (isSection) {
        collectSettings(key, (ConfigObject) value);
      } else {
        knownSettings.put(key, value);
      }
    });
  }

  /** Returns the deprecated alias of a key, or null if there is none. */
  static String formerName(String key) {
    for (Map.Entry<String, String> rename : RENAMED_KEYS.entrySet()) {
      if (rename.getValue().equals(key)) {
        return rename.getKey();
      }
    }
    return null;
  }

  /**
   * Returns the environment variable for a key, e.g. {@code MOSD_CLUSTER_STABLE_AFTER} for {@code
   * mosd.cluster.stable-after}.
   */
  public static String variableName(String key) {
    return key.replace('.', '_').replace('-', '_').toUpperCase(Locale.ROOT);
  }
}
