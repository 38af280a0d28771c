package dev.mosey.protocol.key;

import dev.mosey.protocol.text.EnvironmentFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;

/** Locates the files of the system service {@code mosd}, and decides when commands act on it. */
public final class SystemService {
  /** The key directory that the unit sets. */
  public static final Path KEY_DIRECTORY = Path.of("/var/lib/mosey/.key");

  /** The unit's {@code EnvironmentFile}. */
  public static final Path VARIABLES_FILE = Path.of("/etc/default/mosd");

  /** Selects multi-user mode, and with it the account that systemd runs the daemon as. */
  public static final String SHARED_VARIABLE = "MOSD_USERS_SHARED";

  private SystemService() {}

  /** True if this machine has the system unit. */
  public static boolean isInstalled() {
    return Stream.of("/etc", "/usr/local/lib", "/usr/lib")
        .anyMatch(prefix -> Files.isRegularFile(Path.of(prefix, "systemd/system/mosd.service")));
  }

  /** True if this process runs as root. */
  public static boolean isRoot() {
    return "root".equals(System.getProperty("user.name"));
  }

  /** True if the caller's commands act on the service without being directed to it. */
  public static boolean isDefaultFor(Map<String, String> environment) {
    return isRoot()
        && isInstalled()
        && !hasPersonalSetup(environment, System.getProperty("user.home"));
  }

  /** True if root has a cluster key of its own, or has selected other directories. */
  static boolean hasPersonalSetup(Map<String, String> environment, String rootHome) {
    String home = environment.getOrDefault("HOME", rootHome);
    String configHome = home + "/.config";
    return Stream.of("MOSEY_KEY_DIR", "MOSD_KEY_DIR", "MOSD_CONFIG")
            .anyMatch(name -> !environment.getOrDefault(name, "").isEmpty())
        || !environment.getOrDefault("XDG_CONFIG_HOME", configHome).equals(configHome)
        || !(home.equals(rootHome) || environment.containsKey("SUDO_USER"))
        || Files.exists(Path.of(configHome, "mosey", "token"));
  }

  /** Returns the caller's environment with the service's settings in place of the caller's. */
  public static Map<String, String> environment(Map<String, String> callerEnvironment)
      throws IOException {
    Map<String, String> environment = new HashMap<>(callerEnvironment);
    environment.keySet().removeIf(name -> name.startsWith("MOSD_"));
    environment.put("XDG_STATE_HOME", "/var/lib");
    environment.put("MOSEY_KEY_DIR", KEY_DIRECTORY.toString());
    environment.putAll(EnvironmentFile.read(VARIABLES_FILE));
    return environment;
  }
}
