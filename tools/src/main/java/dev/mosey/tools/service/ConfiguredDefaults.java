package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.conf.Configuration;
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
  private static final int PORT_MOST = 65_535;

  private static final List<String> KEYS =
      List.of("mosd.name", "mosd.host", "mosd.port", "mosd.http-port", "mosd.data");

  private final Caller caller;
  private final Configuration read;

  private ConfiguredDefaults(Caller caller, Configuration read) {
    this.caller = caller;
    this.read = read;
  }

  /**
   * Loads the defaults.
   *
   * @throws dev.mosey.protocol.option.Failure if the file is invalid, since no node could start
   *     with it
   */
  static ConfiguredDefaults of(CommandContext run) {
    String variable = run.caller().variable("MOSD_CONFIG");
    Path file =
        variable == null
            ? run.keys().directory().path().resolve("mosd.conf")
            : run.caller().file(variable);
    return new ConfiguredDefaults(
        run.caller(), Files.exists(file) ? Configuration.read(run, file, KEYS) : null);
  }

  /** Returns the configured node name, or else the short host name. */
  String name() {
    String set = set("mosd.name");
    return set == null || set.equals(AUTO) ? hostName() : set;
  }

  /** Returns the configured address, or else the fallback. */
  String host(String other) {
    String set = set("mosd.host");
    return set == null ? other : set;
  }

  /**
   * Returns a configured port, or the fallback if the port is unset or 0.
   *
   * @throws Failure if the environment variable is not a valid port
   */
  int port(String key, int other) {
    String set = set("mosd." + key);
    if (set == null || set.equals("0")) {
      return other;
    }
    if (!set.matches("[0-9]{1,5}") || Integer.parseInt(set) > PORT_MOST) {
      throw Failure.usage(
          "invalid value '%s' for %s: expected a port from 0 to %d"
              .formatted(set, variable("mosd." + key), PORT_MOST),
          null);
    }
    return Integer.parseInt(set);
  }

  /** Returns the configured data directory, or null for the default location. */
  String data() {
    String set = set("mosd.data");
    return set == null || set.equals(AUTO) ? null : set;
  }

  private static String variable(String key) {
    return key.toUpperCase(Locale.ROOT).replaceAll("[.-]", "_");
  }

  private String set(String key) {
    String variable = caller.variable(variable(key));
    if (variable != null && !variable.isBlank()) {
      return variable.strip();
    }
    return read != null && read.sets(key) ? read.text(key) : null;
  }

  /** Derives a node name from the short host name, as mosd does. */
  private static String hostName() {
    String name = "node";
    try {
      name = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException notLinux) {
      // Keep the default name.
    }
    String tidy = name.split("\\.")[0].toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9_-]", "-");
    try {
      return NodeName.of(tidy).value();
    } catch (IllegalArgumentException reserved) {
      return "node";
    }
  }
}
