package dev.mosey.node.gateway.jobs;

import dev.mosey.node.route.OutputPart;
import dev.mosey.node.user.UserPath;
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
  private static final int VISITED_FILES_MAX = 20_000;

  /** A matching file, named relative to the directory. */
  record FileEntry(String name, long bytes, Instant modified) {}

  /** Returns the matching files modified at or after the given time, newest first. */
  List<FileEntry> modifiedSince(Instant since) {
    List<FileEntry> entries = new ArrayList<>();
    int[] remainingVisits = {VISITED_FILES_MAX};
    try {
      users.runAs(user, () -> find(since, entries, remainingVisits));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    entries.sort(
        Comparator.comparing(FileEntry::modified).reversed().thenComparing(FileEntry::name));
    return entries;
  }

  private void find(Instant since, List<FileEntry> entries, int[] remainingVisits)
      throws IOException {
    Path root = UserPath.of(directory);
    if (!patterns.isEmpty() && Files.isDirectory(root)) {
      Files.walkFileTree(
          root,
          new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
              return path.equals(root) || mayContainMatch(root.relativize(path))
                  ? FileVisitResult.CONTINUE
                  : FileVisitResult.SKIP_SUBTREE;
            }

            @Override
            public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) {
              Path name = root.relativize(path);
              Instant modified = attributes.lastModifiedTime().toInstant();
              if (attributes.isRegularFile() && matches(name) && !modified.isBefore(since)) {
                entries.add(new FileEntry(name.toString(), attributes.size(), modified));
              }
              return remainingVisits[0]-- > 0
                  ? FileVisitResult.CONTINUE
                  : FileVisitResult.TERMINATE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path path, IOException e) {
              return FileVisitResult.CONTINUE;
            }
          });
    }
  }

  /** Returns true if a pattern matches the path or one of its parents. */
  private boolean matches(Path name) {
    for (Path ancestor = name; ancestor != null; ancestor = ancestor.getParent()) {
      Path candidate = ancestor;
      if (patterns.stream().anyMatch(pattern -> matcher(pattern).matches(candidate))) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns false if no pattern can match inside the subdirectory, so that large directories can be
   * skipped.
   */
  private boolean mayContainMatch(Path subdirectory) {
    return matches(subdirectory)
        || patterns.stream()
            .anyMatch(pattern ->
                pattern.contains("**")
                    || pattern.chars().filter(character -> character == '/').count()
                        >= subdirectory.getNameCount());
  }

  private static PathMatcher matcher(String pattern) {
    return FileSystems.getDefault().getPathMatcher("glob:" + pattern);
  }

  /** Reads a chunk of a matching file, or returns empty if there is no such file. */
  Optional<OutputPart> readChunk(String name, long offset, int maxBytes) {
    try {
      return users.callAs(user, () -> read(name, offset, maxBytes));
    } catch (InvalidPathException e) {
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Optional<OutputPart> read(String name, long offset, int maxBytes) throws IOException {
    Path root = UserPath.of(directory);
    Path path = root.resolve(name).normalize();
    if (!path.startsWith(root)
        || !matches(root.relativize(path))
        || !Files.isRegularFile(path)
        || !path.toRealPath().startsWith(root.toRealPath())) {
      return Optional.empty();
    }
    try (SeekableByteChannel file = Files.newByteChannel(path)) {
      ByteBuffer buffer = ByteBuffer.allocate(Math.clamp(file.size() - offset, 0, maxBytes));
      file.position(offset);
      while (buffer.hasRemaining() && file.read(buffer) >= 0) {}
      byte[] bytes = java.util.Arrays.copyOf(buffer.array(), buffer.position());
      return Optional.of(new OutputPart(offset, file.size(), "", false, 0, bytes));
    }
  }
}
