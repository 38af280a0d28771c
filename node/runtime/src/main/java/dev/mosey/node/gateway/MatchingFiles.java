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
 * The files of a directory that the patterns of a job name, or that are in a directory that they
 * name. Links are not followed: nothing outside is shown.
 *
 * @param users with whose rights they are read
 * @param user whose they are
 * @param directory need not exist
 * @param patterns as {@code --out} has them
 */
record MatchingFiles(Users users, String user, Path directory, List<String> patterns) {
  /** Whoever names more by {@code **} sees some of them. */
  private static final int LOOKED_AT_MOST = 20_000;

  /** One file; its name is relative to the directory. */
  record Named(String name, long bytes, Instant modified) {}

  /** Those that were written since then, newest first. */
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

  /** Whether a pattern names it, or a directory that it is in. */
  private boolean isNamed(Path name) {
    for (Path part = name; part != null; part = part.getParent()) {
      Path at = part;
      if (patterns.stream().anyMatch(pattern -> matcher(pattern).matches(at))) {
        return true;
      }
    }
    return false;
  }

  /** So that a large directory is not searched for a name that can't be below. */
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

  /** A part of one of them; empty when there is none of this name. */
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
