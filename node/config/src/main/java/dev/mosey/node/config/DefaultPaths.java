package dev.mosey.node.config;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;

/** Derives the default directories and node name from the environment and the machine. */
final class DefaultPaths {
  private final Map<String, String> environment;

  DefaultPaths(Map<String, String> environment) {
    this.environment = environment;
  }

  /** Returns the host name up to its first dot, in lower case. */
  String shortHostName() {
    String name = environment.getOrDefault("HOSTNAME", "");
    try {
      name = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException noSuchFile) {
      if (name.isEmpty()) {
        name = InetAddress.getLoopbackAddress().getHostName();
      }
    }
    return name.split("\\.")[0].toLowerCase(Locale.ROOT);
  }

  Path dataDirectory(String node) {
    return xdgDirectory("XDG_STATE_HOME", ".local/state").resolve("mosey").resolve(node);
  }

  /** Honors {@code MOSEY_KEY_DIR}, as the tools do, so that one variable configures both. */
  Path keyDirectory() {
    String value = environment.getOrDefault("MOSEY_KEY_DIR", "");
    return value.isEmpty()
        ? xdgDirectory("XDG_CONFIG_HOME", ".config").resolve("mosey")
        : toAbsolutePath(value);
  }

  Path toAbsolutePath(String text) {
    Path path =
        text.equals("~") || text.startsWith("~/")
            ? home().resolve(text.substring(Math.min(2, text.length())))
            : Path.of(text);
    return path.toAbsolutePath().normalize();
  }

  private Path xdgDirectory(String variable, String defaultSubdirectory) {
    String value = environment.getOrDefault(variable, "");
    // The XDG specification requires relative paths to be ignored.
    return value.startsWith("/") ? Path.of(value) : home().resolve(defaultSubdirectory);
  }

  private Path home() {
    String value = environment.getOrDefault("HOME", "");
    // Java sets user.home to "?" for a user without a passwd entry.
    Path home = Path.of(value.isEmpty() ? System.getProperty("user.home") : value);
    if (!home.isAbsolute()) {
      throw new IllegalArgumentException(
          "cannot determine the home directory: set HOME, or both XDG_STATE_HOME and"
              + " XDG_CONFIG_HOME");
    }
    return home;
  }
}
