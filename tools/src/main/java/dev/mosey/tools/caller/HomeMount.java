package dev.mosey.tools.caller;

import dev.mosey.linux.MountTable;
import dev.mosey.protocol.option.Failure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Recognizes the files that the job in which a command runs has mounted from its home. */
public final class HomeMount {
  private static final String TYPE = "fuse.mosey";

  /** Can be cached, because the tool server serves only callers in its own mount namespace. */
  private static final boolean IS_PRESENT = isPresent();

  private HomeMount() {}

  /** True if the path, or its nearest existing ancestor, is in such a mount. */
  public static boolean contains(Path path) {
    if (!IS_PRESENT) {
      return false;
    }
    try {
      Path existing = path;
      while (existing.getParent() != null && !Files.exists(existing)) {
        existing = existing.getParent();
      }
      return MountTable.typeOf(existing).equals(TYPE);
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns the name of the node that serves the mount. */
  public static String home(Caller caller) {
    String home = caller.variable("MOSEY_HOME");
    if (home == null || home.isEmpty()) {
      throw Failure.refused(
          "cannot tell which node this job's files come from: MOSEY_HOME is not set",
          "pass the job's MOSEY_HOME on to this command");
    }
    return home;
  }

  private static boolean isPresent() {
    for (MountTable.Entry mount : MountTable.readOrEmpty(Path.of("/")).entries()) {
      if (mount.type().equals(TYPE)) {
        return true;
      }
    }
    return false;
  }
}
