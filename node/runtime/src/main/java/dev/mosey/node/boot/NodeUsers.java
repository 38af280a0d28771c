package dev.mosey.node.boot;

import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.host.GuestDirectories;
import dev.mosey.node.user.NativePrograms;
import dev.mosey.node.user.SystemUsers;
import dev.mosey.node.user.Users;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Selects single-user or multi-user operation from the settings, and checks the prerequisites of
 * the latter.
 */
final class NodeUsers {
  /** Long enough for an unresponsive file server to recover. */
  private static final Duration FILE_ACCESS_TIMEOUT = Duration.ofMinutes(5);

  private static final int OTHERS_EXECUTE = 0001;

  private NodeUsers() {}

  /**
   * Returns the {@code Users} implementation for these settings.
   *
   * @param dataDirectory this node's data directory, or null if the node runs no tasks
   * @throws DaemonException if tasks could not run as their submitters
   */
  static Users of(MultiUserSettings settings, Path dataDirectory) {
    if (!settings.shared()) {
      return Users.SINGLE_USER;
    }
    Users users = new SystemUsers(settings.rootJobs(), FILE_ACCESS_TIMEOUT);
    try {
      if (dataDirectory != null) {
        checkSearchable(GuestDirectories.root(dataDirectory, users));
        checkSearchable(NativePrograms.directory());
      }
    } catch (IOException e) {
      throw usageError(e.toString(), /* hint= */ null);
    }
    return users;
  }

  private static DaemonException usageError(String message, String hint) {
    return new DaemonException(DaemonException.USAGE, message, hint);
  }

  private static int mode(Path directory) throws IOException {
    return (int) Files.getAttribute(directory, "unix:mode") & 07777;
  }

  private static boolean lacksSearchPermission(Path directory) throws IOException {
    return (mode(directory) & OTHERS_EXECUTE) == 0;
  }

  private static void checkSearchable(Path directory) throws IOException {
    Path existingPath = directory;
    while (Files.notExists(existingPath)) {
      // Missing directories are created later with the right permissions.
      existingPath = existingPath.getParent();
    }
    for (Path ancestor = existingPath.toRealPath();
        ancestor != null;
        ancestor = ancestor.getParent()) {
      if (lacksSearchPermission(ancestor)) {
        throw usageError(
            "the users of a shared cluster lack search permission on "
                + ancestor
                + ", so they cannot reach "
                + directory,
            "chmod o+x " + ancestor + ", or choose another directory with --data");
      }
    }
  }
}
