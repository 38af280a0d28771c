package dev.mosey.node.config;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;

/**
 * Settings for multi-user clusters ({@code mosd.users}). Users are identified by name, which must
 * be the same on all machines.
 *
 * @param loginSocket the setting {@code login}
 */
public record MultiUserSettings(
    boolean shared,
    boolean rootJobs,
    String administrators,
    String machineOwner,
    Path loginSocket) {
  private static final Pattern NAME =
      Pattern.compile("[^\\s:,/\\p{Cntrl}-][^\\s:,/\\p{Cntrl}]{0,63}");
  private static final int SOCKET_PATH_MAX = 100;

  /** Records an error if multi-user mode is enabled but the daemon is not running as root. */
  public void check(ConfigProblems problems) {
    if (shared && !isRoot()) {
      problems.addError(
          "mosd.users.shared requires the daemon to run as root",
          "run mosd as a system service (see docs/administrators/sharing.md), or turn"
              + " mosd.users.shared off");
    }
  }

  private static boolean isRoot() {
    try {
      return Integer.valueOf(0).equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }

  static MultiUserSettings read(ConfigSection section) {
    return new MultiUserSettings(
        section.flag("shared"),
        section.flag("root-jobs"),
        section.parse("administrators", MultiUserSettings::parseName),
        section.parse("machine-owner", MultiUserSettings::parseName),
        section.parse("login", MultiUserSettings::parseSocketPath));
  }

  private static String parseName(String text) {
    if (!text.isEmpty() && !NAME.matcher(text).matches()) {
      throw new IllegalArgumentException("invalid user or group name '" + text + "'");
    }
    return text;
  }

  private static Path parseSocketPath(String text) {
    Path path = Path.of(text).normalize();
    if (!path.isAbsolute() || text.length() > SOCKET_PATH_MAX) {
      throw new IllegalArgumentException(
          "mosd.users.login must be an absolute path of at most "
              + SOCKET_PATH_MAX
              + " characters");
    }
    return path;
  }
}
