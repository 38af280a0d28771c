package dev.mosey.node.boot;

import dev.mosey.linux.SystemCalls;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.text.EnvironmentFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.LoggerFactory;

/**
 * Rereads a systemd unit's environment file when the daemon restarts in place. systemd reads that
 * file only when it starts a new process, which would kill the running tasks.
 */
final class ServiceEnvironment {
  /** The file's variables when this daemon started. */
  private static volatile Map<String, String> initialVariables = Map.of();

  private ServiceEnvironment() {}

  /** Records which variables come from the file. Call once at startup. */
  static void remember() {
    initialVariables = readFile(System.getenv());
  }

  /** Returns the environment that a successor started now would get. */
  static Map<String, String> forSuccessor(Map<String, String> environment) {
    return merge(environment, initialVariables, readFile(environment));
  }

  /** Updates this process's environment, which {@code execv} passes to the successor. */
  static void exportForSuccessor() {
    Map<String, String> next = forSuccessor(System.getenv());
    System.getenv().keySet().stream()
        .filter(name -> !next.containsKey(name))
        .forEach(SystemCalls::unsetVariable);
    next.forEach((name, value) -> {
      if (!value.equals(System.getenv(name))) {
        SystemCalls.setVariable(name, value);
      }
    });
  }

  static Map<String, String> merge(
      Map<String, String> environment, Map<String, String> oldFile, Map<String, String> newFile) {
    Map<String, String> result = new HashMap<>(environment);
    oldFile.keySet().stream().filter(ServiceEnvironment::isReloadable).forEach(result::remove);
    newFile.keySet().stream()
        .filter(ServiceEnvironment::isReloadable)
        .forEach(name -> result.put(name, newFile.get(name)));
    return result;
  }

  /** The daemon keeps its account, so leaving multi-user mode would run all jobs as root. */
  private static boolean isReloadable(String name) {
    return name.startsWith("MOSD_") && !name.equals(SystemService.SHARED_VARIABLE);
  }

  private static Map<String, String> readFile(Map<String, String> environment) {
    // The key directory also identifies a process that an older version's unit started.
    boolean isSystemService =
        SystemService.KEY_DIRECTORY.toString().equals(environment.get("MOSEY_KEY_DIR"));
    String file =
        isSystemService
            ? SystemService.VARIABLES_FILE.toString()
            : environment.get("MOSEY_ENVIRONMENT_FILE");
    if (file == null || !environment.containsKey("INVOCATION_ID")) {
      return Map.of();
    }
    try {
      return EnvironmentFile.read(Path.of(file));
    } catch (IOException e) {
      LoggerFactory.getLogger(ServiceEnvironment.class)
          .warn("event=variables-unreadable file={}: changes need 'systemctl restart'", file);
      return initialVariables;
    }
  }
}
