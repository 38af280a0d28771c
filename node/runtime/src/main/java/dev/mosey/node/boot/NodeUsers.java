package dev.mosey.node.boot;

import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.keeper.Keeper.Supervision;
import dev.mosey.node.keeper.Keepers;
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
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private static final int PASS = 0001;

  private NodeUsers() {}

  /**
   * Returns the {@code Users} implementation for these settings.
   *
   * @param data this node's data directory, or null if the node runs no tasks
   * @throws DaemonException if tasks could not run as their submitters
   */
  static Users of(MultiUserSettings settings, Supervision keeper, Path data) {
    if (!settings.shared()) {
      return Users.ONE;
    }
    if (keeper != Supervision.STRONG) {
      throw refused(
          "mosd.users.shared needs the native supervisor mosd-keeper, which was not found",
          "install a C compiler and build again, or set mosd.keeper.path");
    }
    Users users = new SystemUsers(settings.rootJobs(), PATIENCE);
    try {
      if (data != null) {
        check(ProcessHost.directory(data, users));
        check(Keepers.programs());
      }
    } catch (IOException unreadable) {
      throw refused(unreadable.toString(), null);
    }
    return users;
  }

  private static DaemonException refused(String why, String hint) {
    return new DaemonException(DaemonException.USAGE, why, hint);
  }

  private static int mode(Path folder) throws IOException {
    return (int) Files.getAttribute(folder, "unix:mode") & 07777;
  }

  private static boolean isClosed(Path folder) throws IOException {
    return (mode(folder) & PASS) == 0;
  }

  private static void check(Path folder) throws IOException {
    Path there = folder;
    while (Files.notExists(there)) {
      // Missing directories are created later with the right permissions.
      there = there.getParent();
    }
    for (Path each = there.toRealPath(); each != null; each = each.getParent()) {
      if (isClosed(each)) {
        throw refused(
            "the users of a shared cluster lack search permission on "
                + each
                + ", so they cannot reach "
                + folder,
            "chmod o+x " + each + ", or choose another directory with --data");
      }
    }
  }
}
