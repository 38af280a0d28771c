package dev.mosey.node.host;

import dev.mosey.node.user.Users;
import dev.mosey.policy.host.GuestView;
import dev.mosey.protocol.job.MoveMode;
import java.nio.file.Path;

/** Locates the directories of a node's guests. */
public final class GuestDirectories {
  /** The name of the default parent of the nodes' data directories. */
  private static final String STATE_DIRECTORY = "mosey";

  private static final String GUESTS_SUFFIX = ".guests";

  private GuestDirectories() {}

  /**
   * Returns the parent of the guests' directories, normally inside the data directory. In a shared
   * cluster users cannot enter the data directory or its default parent, so a sibling directory is
   * used.
   */
  public static Path root(Path dataDirectory, Users users) {
    if (users == Users.SINGLE_USER) {
      return dataDirectory.resolve("guests.d");
    }
    Path parent = dataDirectory.toAbsolutePath().getParent();
    return parent.endsWith(STATE_DIRECTORY)
        ? parent
            .resolveSibling(STATE_DIRECTORY + GUESTS_SUFFIX)
            .resolve(dataDirectory.getFileName())
        : parent.resolve(dataDirectory.getFileName() + GUESTS_SUFFIX);
  }

  /** Returns the directory for a guest's staged files. Must match {@code WorkDirectory}. */
  public static Path stagedFiles(Path root, GuestView guest) {
    Path directory = root.resolve(guest.id() + "-" + guest.incarnation());
    return (guest.spec().move() == MoveMode.LIVE ? directory.resolve("travels") : directory)
        .resolve("work");
  }
}
