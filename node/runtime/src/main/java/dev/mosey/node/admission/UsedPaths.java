package dev.mosey.node.admission;

import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.OutsidePaths;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/**
 * Finds the paths outside its exports that a job is likely to use. Runs as the job's user; blocks.
 */
@NullUnmarked
final class UsedPaths {
  private static final int DIRECTORIES_MAX = 4;
  private static final int ENTRIES_MAX = 500;

  private final Path cwd;
  private final List<String> exports;
  private final SequencedMap<String, String> pathsByDirectory = new LinkedHashMap<>();

  UsedPaths(Path cwd, List<String> exports) {
    this.cwd = cwd;
    this.exports = exports;
  }

  /** Returns, for each directory that other nodes need, the first path that needs it. */
  SequencedMap<String, String> pathsByDirectory() {
    return pathsByDirectory;
  }

  void addLinksOfWorkingDirectory() {
    try (Stream<Path> entries = Files.list(UserPath.of(cwd))) {
      entries.limit(ENTRIES_MAX).filter(UsedPaths::isVisibleLink).sorted().forEach(this::add);
    } catch (IOException | UncheckedIOException unreadable) {
      // The job cannot list the directory either.
    }
  }

  /** Unlike lstat, readlink does not wait for a stalled mount point. */
  private static boolean isVisibleLink(Path entry) {
    try {
      Files.readSymbolicLink(entry);
      return !entry.getFileName().toString().startsWith(".");
    } catch (IOException noLink) {
      return false;
    }
  }

  /** A path that the job has yet to create counts as its nearest existing ancestor. */
  void add(Path path) {
    if (path.toString().matches("/(dev/(std|fd/)|proc/).*")) {
      return; // These links would lead to the daemon's own files.
    }
    Path existing = UserPath.of(cwd.resolve(path.toString()));
    while (existing.getParent() != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    try {
      Path real = existing.toRealPath();
      String directory = neededDirectory(existing.normalize(), real);
      if (directory != null && isExported(real) && asNamed(existing, directory).equals(directory)) {
        return; // No --files option provides a link into the middle of an export.
      }
      if (directory != null
          && pathsByDirectory.size() < DIRECTORIES_MAX
          && pathsByDirectory.keySet().stream().noneMatch(known -> covers(known, directory))) {
        pathsByDirectory.putIfAbsent(
            asNamed(existing, directory), (isExported(real) ? existing : real).toString());
      }
    } catch (IOException removedMeanwhile) {
      // The job will not find it on any node.
    }
  }

  /** A link outside the exports is missing on a host even if its target is exported. */
  private String neededDirectory(Path named, Path real) {
    if (isExported(real)
        && !named.startsWith(cwd.toString())
        && OutsidePaths.directoryFor(named.toString(), /* isDirectory= */ true, exports) != null) {
      return exports.stream().filter(real::startsWith).findFirst().orElseThrow();
    }
    return OutsidePaths.directoryFor(real.toString(), Files.isDirectory(real), exports);
  }

  private boolean isExported(Path path) {
    return ExportRules.isWithinAny(path.toString(), exports);
  }

  private static boolean covers(String known, String directory) {
    try {
      return !ExportRules.isSystemDirectory(known)
          && Path.of(directory).startsWith(UserPath.of(known).toRealPath().toString());
    } catch (IOException removedMeanwhile) {
      return false;
    }
  }

  /** Prefers the job's own name for a directory, because that also exports the links on the way. */
  private static String asNamed(Path path, String directory) throws IOException {
    for (Path name = path.normalize();
        name != null && !ExportRules.isSystemDirectory(directory);
        name = name.getParent()) {
      if (Files.exists(name) && name.toRealPath().toString().equals(directory)) {
        return name.toString();
      }
    }
    return directory;
  }
}
