package dev.mosey.node.home.output;

import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.CopyLayout;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;

/**
 * Resolves paths in the copy of a user's files. Its absolute links refer to the submitter's
 * machine, so this machine's kernel must not follow them. Runs as the user; blocks.
 */
@NullMarked
public final class CopyRoot {
  private static final int LINKS_MAX = 40;
  private static final Path DEV_NULL = Path.of("/dev/null");

  private CopyRoot() {}

  /** Returns a path without links, or the argument if it is not inside a copy. */
  public static Path resolve(Path onHome) throws IOException {
    String root = CopyLayout.rootOf(onHome.toString());
    if (root.isEmpty() || !onHome.startsWith(root)) {
      return onHome;
    }
    Path real = realPath(root, onHome.toString().substring(root.length()));
    return real.equals(DEV_NULL) ? real : Path.of(root + real);
  }

  /** Returns the path on the submitter's machine to which a path leads. It need not exist. */
  public static Path realPath(String root, String path) throws IOException {
    return realPath(root, path, _ -> {});
  }

  /** Also reports each link on the way. An empty root stands for this machine's own files. */
  public static Path realPath(String root, String path, Consumer<Path> onLink) throws IOException {
    Path current = Path.of("/");
    List<Path> remaining = namesOf(Path.of(path));
    for (int links = 0; !remaining.isEmpty(); ) {
      Path next = current.resolve(remaining.removeFirst()).normalize();
      Path onDisk = UserPath.of(root + next);
      if (!Files.isSymbolicLink(onDisk)) {
        current = next;
      } else if (++links > LINKS_MAX) {
        throw new FileSystemException(path, null, "too many levels of symbolic links");
      } else {
        onLink.accept(next);
        Path target = Path.of(Files.readSymbolicLink(onDisk).toString());
        remaining.addAll(0, namesOf(target));
        current = target.isAbsolute() ? Path.of("/") : current;
      }
    }
    return current;
  }

  private static List<Path> namesOf(Path path) {
    List<Path> names = new ArrayList<>();
    path.forEach(names::add);
    return names;
  }
}
