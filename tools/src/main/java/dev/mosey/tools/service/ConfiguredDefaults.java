package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/**
 * Reads the node name, address, ports and data directory from the user's environment and
 * configuration file. {@code mosixd} passes flags that override both sources, so it uses these
 * values as its defaults. Reading the file needs a helper process, and is skipped if the file does
 * not exist.
 */
final class ConfiguredDefaults {
  private static final String AUTO = "auto";
  private static final int PORT_MAX = 65_535;

  private static final List<String> KEYS =
      List.of("mosd.name", "mosd.host", "mosd.port", "mosd.http-port", "mosd.data");

  private final Caller caller;
  private final Configuration configuration;

  private ConfiguredDefaults(Caller caller, Configuration configuration) {
    this.caller = caller;
    this.configuration = configuration;
  }

  /**
   * Loads the defaults.
   *
   * @throws dev.mosey.protocol.option.Failure if the file is invalid, since no node could start
   *     with it
   */
  static ConfiguredDefaults of(CommandContext context) {
    String configPath = context.caller().variable("MOSD_CONFIG");
    Path file =
        configPath == null
            ? context.keys().directory().path().resolve("mosd.conf")
            : context.caller().resolveFile(configPath);
    return new ConfiguredDefaults(
        context.caller(), Files.exists(file) ? Configuration.read(context, file, KEYS) : null);
  }

  /** Returns the configured node name, or else the short host name. */
  String name() {
    return hasName() ? configuredValue("mosd.name") : hostName();
  }

  boolean hasName() {
    String value = configuredValue("mosd.name");
    return value != null && !value.equals(AUTO);
  }

  /** Returns the configured address, or else the fallback. */
  String host(String fallback) {
    String value = configuredValue("mosd.host");
    return value == null ? fallback : value;
  }

  /**
   * Returns a configured port, or the fallback if the port is unset or 0.
   *
   * @throws Failure if the environment variable is not a valid port
   */
  int port(String key, int fallback) {
    String value = configuredValue("mosd." + key);
    if (value == null || value.equals("0")) {
      return fallback;
    }
    if (!value.matches("[0-9]{1,5}") || Integer.parseInt(value) > PORT_MAX) {
      throw Failure.usage(
          "invalid value '%s' for %s: expected a port from 0 to %d"
              .formatted(value, variableName("mosd." + key), PORT_MAX),
          null);
    }
    return Integer.parseInt(value);
  }

  /** Returns the configured data directory, or null for the default location. */
  String dataDirectory() {
    String value = configuredValue("mosd.data");
    return value == null || value.equals(AUTO) ? null : value;
  }

  private static String variableName(String key) {
    return key.toUpperCase(Locale.ROOT).replaceAll("[.-]", "_");
  }

  private String configuredValue(String key) {
    String environmentValue = caller.variable(variableName(key));
    if (environmentValue != null && !environmentValue.isBlank()) {
      return environmentValue.strip();
    }
    return configuration != null && configuration.isSet(key) ? configuration.text(key) : null;
  }

  /** Derives a node name from the short host name, as mosd does. */
  private static String hostName() {
    String name = "node";
    try {
      name = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException notLinux) {
      // Keep the default name.
    }
    String sanitizedName =
        name.split("\\.")[0].toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9_-]", "-");
    try {
      return NodeName.of(sanitizedName).value();
    } catch (IllegalArgumentException reserved) {
      return "node";
    }
  }
}
