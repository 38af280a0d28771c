package dev.mosey.node.gateway;

import dev.mosey.node.user.Users;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.FileSystems;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The files in a directory that match a job's patterns or lie in a matching subdirectory. Symbolic
 * links cannot expose anything outside the directory.
 *
 * @param users reads files with a user's permissions
 * @param user the owner of the files
 * @param directory the directory to search, which need not exist
 * @param patterns glob patterns, as given to {@code --out}
 */
record MatchingFiles(Users users, String user, Path directory, List<String> patterns) {
  /**
   * The search stops after this many files, so a broad {@code **} pattern may yield a partial
   * result.
   */
  private static final int LOOKED_AT_MOST = 20_000;

  /** A matching file, named relative to the directory. */
  record Named(String name, long bytes, Instant modified) {}

  /** Returns the matching files modified at or after the given time, newest first. */
  List<Named> since(Instant begun) {
    List<Named> found = new ArrayList<>();
    int[] left = {LOOKED_AT_MOST};
    try {
      users.run(user, () -> find(begun, found, left));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    found.sort(Comparator.comparing(Named::modified).reversed().thenComparing(Named::name));
    return found;
  }

  private void find(Instant begun, List<Named> found, int[] left) throws IOException {
    if (!patterns.isEmpty() && Files.isDirectory(directory)) {
      Files.walkFileTree(
          directory,
          new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
              return path.equals(directory) || mayHoldOne(directory.relativize(path))
                  ? FileVisitResult.CONTINUE
                  : FileVisitResult.SKIP_SUBTREE;
            }

            @Override
            public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) {
              Path name = directory.relativize(path);
              Instant modified = attributes.lastModifiedTime().toInstant();
              if (attributes.isRegularFile() && isNamed(name) && !modified.isBefore(begun)) {
                found.add(new Named(name.toString(), attributes.size(), modified));
              }
              return left[0]-- > 0 ? FileVisitResult.CONTINUE : FileVisitResult.TERMINATE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path path, IOException goneOrForbidden) {
              return FileVisitResult.CONTINUE;
            }
          });
    }
  }

  /** Returns true if a pattern matches the path or one of its parents. */
  private boolean isNamed(Path name) {
    for (Path part = name; part != null; part = part.getParent()) {
      Path at = part;
      if (patterns.stream().anyMatch(pattern -> matcher(pattern).matches(at))) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns false if no pattern can match inside the subdirectory, so that large directories can be
   * skipped.
   */
  private boolean mayHoldOne(Path below) {
    return isNamed(below)
        || patterns.stream()
            .anyMatch(
                pattern ->
                    pattern.contains("**")
                        || pattern.chars().filter(sign -> sign == '/').count()
                            >= below.getNameCount());
  }

  private static PathMatcher matcher(String pattern) {
    return FileSystems.getDefault().getPathMatcher("glob:" + pattern);
  }

  /** Reads a chunk of a matching file, or returns empty if there is no such file. */
  Optional<OutputPart> part(String name, long offset, int most) {
    try {
      return users.as(user, () -> read(name, offset, most));
    } catch (InvalidPathException none) {
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Optional<OutputPart> read(String name, long offset, int most) throws IOException {
    Path path = directory.resolve(name).normalize();
    if (!path.startsWith(directory)
        || !isNamed(directory.relativize(path))
        || !Files.isRegularFile(path)
        || !path.toRealPath().startsWith(directory.toRealPath())) {
      return Optional.empty();
    }
    try (SeekableByteChannel file = Files.newByteChannel(path)) {
      ByteBuffer part = ByteBuffer.allocate(Math.clamp(file.size() - offset, 0, most));
      file.position(offset);
      while (part.hasRemaining() && file.read(part) >= 0) {}
      byte[] bytes = java.util.Arrays.copyOf(part.array(), part.position());
      return Optional.of(new OutputPart(offset, file.size(), "", false, 0, bytes));
    }
  }
}
