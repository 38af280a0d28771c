package dev.mosey.machines;

import java.nio.file.Path;
import java.util.List;

/**
 * Describes one machine of a {@link Testbed}.
 *
 * @param cores the number of cores, or 0 for this machine's real cores at their real speed
 * @param speed the speed of a core, as a fraction of a real one
 * @param system the root directory of the machine's software, or null for this machine's
 * @param login the name of the user's home directory, or null for commands without a login session
 */
public record Machine(String name, int cores, double speed, Path system, String login) {
  /** Returns a machine like this one. */
  public static Machine named(String name) {
    return new Machine(name, /* cores= */ 0, /* speed= */ 1, /* system= */ null, /* login= */ null);
  }

  /** Returns equal machines. */
  public static List<Machine> named(List<String> names) {
    return names.stream().map(Machine::named).toList();
  }

  /**
   * Slows the machine's tasks down to the given CPU, which its node also reports. Requires root.
   * The real cores must suffice for all machines together.
   */
  public Machine withCpu(int newCores, double newSpeed) {
    if (newCores < 1 || !(newSpeed >= 0.01 && newSpeed <= 1)) {
      throw new IllegalArgumentException("expected at least 1 core and a speed from 0.01 to 1");
    }
    return new Machine(name, newCores, newSpeed, system, login);
  }

  /**
   * Takes {@code /usr}, {@code /etc} and {@code /opt} from a tree such as debootstrap creates.
   * Requires root.
   */
  public Machine withSystem(Path root) {
    return new Machine(name, cores, speed, root.toAbsolutePath(), login);
  }

  /**
   * Runs commands as after a login, with {@code /home/LOGIN} as the home directory, {@code
   * XDG_RUNTIME_DIR} and {@code TMPDIR}. Under root, the user also has a second group.
   */
  public Machine withLogin(String newLogin) {
    return new Machine(name, cores, speed, system, newLogin);
  }

  /** Returns the user's home directory. */
  public Path home() {
    return login == null ? SeparateMachines.HOME : SeparateMachines.HOME.resolveSibling(login);
  }

  boolean needsRoot() {
    return cores > 0 || system != null;
  }
}
