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
 * What the user's environment and configuration file say of things that {@code mosixd} gives its
 * nodes by flags, which would win over both: so it gives those where it was told no others. The
 * file is read only if there is one: it takes a process of its own.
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
   * Reads it.
   *
   * @throws dev.mosey.protocol.option.Failure when there is a fault in it: no node would start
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

  /** This machine's node: its name as set, else the short host name. */
  String name() {
    String set = set("mosd.name");
    return set == null || set.equals(AUTO) ? hostName() : set;
  }

  /** Its address, or the other one when none is set. */
  String host(String other) {
    String set = set("mosd.host");
    return set == null ? other : set;
  }

  /**
   * A port, or the other one when it is left open.
   *
   * @throws Failure when the environment has something else there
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

  /** A data directory of its own, or null when it is in the usual place. */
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

  /** The short host name as a node's name, as mosd would take it. */
  private static String hostName() {
    String name = "node";
    try {
      name = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException notLinux) {
      // The name above will do.
    }
    String tidy = name.split("\\.")[0].toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9_-]", "-");
    try {
      return NodeName.of(tidy).value();
    } catch (IllegalArgumentException reserved) {
      return "node";
    }
  }
}
