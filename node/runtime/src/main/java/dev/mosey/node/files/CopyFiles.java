package dev.mosey.node.files;

import dev.mosey.node.home.output.CopyRoot;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Looks at the copy on which one of this home's jobs works. */
@NullMarked
public final class CopyFiles {
  private CopyFiles() {}

  /** Returns the real path as the job's tasks see it, or null if it does not exist; blocks. */
  public static @Nullable String realPath(Users users, JobSpec spec, String path) {
    String root = CopyLayout.rootOf(CopyLayout.viewOf(spec));
    try {
      String real = users.callAs(spec.user(), () -> CopyRoot.realPath(root, path).toString());
      return users.callAs(spec.user(), () -> Files.exists(UserPath.of(root + real))) ? real : null;
    } catch (IOException | InvalidPathException unusable) {
      return null;
    }
  }
}
