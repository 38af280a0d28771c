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

/** For whom a node works, by its settings, and whether it can do that here. */
final class NodeUsers {
  /** A file server may need so long to come back. */
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private static final int PASS = 0001;

  private NodeUsers() {}

  /**
   * The users.
   *
   * @param data this node's data directory, or null for a node that runs nothing
   * @throws DaemonException with a line and a hint, where programs could not run as their users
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
      there = there.getParent(); // what is missing is made as it has to be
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
