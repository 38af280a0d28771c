package dev.mosey.node.files;

import dev.mosey.node.files.copy.CopyView;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.home.output.CopyRoot;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Objects;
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

  /** True if the path exists, and the job's submission has copied all of it; blocks. */
  public static boolean isCopied(Users users, JobSpec spec, String path) {
    String real = realPath(users, spec, path);
    Path view = Path.of(Objects.requireNonNull(CopyLayout.viewOf(spec)));
    try {
      return real != null
          && users
              .callAs(spec.user(), () -> CopyView.load(UserPath.of(view)))
              .covers(FileNames.of(real));
    } catch (IOException gone) {
      return false;
    }
  }
}
