package dev.mosey.node.gateway.jobs;

import dev.mosey.node.gateway.jobs.MatchingFiles.FileEntry;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Finds the finished result files of a running program. A file is finished if no process has it
 * open for writing and it has been unchanged for two seconds, because some programs close a file
 * between writes. The check runs only on request; inotify would require watching every directory
 * all the time.
 */
final class FinishedFiles {
  private static final Duration QUIET_PERIOD = Duration.ofSeconds(2);

  /** The mask {@code O_WRONLY | O_RDWR} for the flags of an open file. */
  private static final int WRITE_FLAGS = 3;

  private FinishedFiles() {}

  /**
   * Returns the matching files that are finished.
   *
   * @param deliveredFiles files that were already delivered, which are skipped unless they have
   *     changed
   */
  static Set<FileEntry> find(MatchingFiles files, Set<FileEntry> deliveredFiles, Instant now)
      throws IOException {
    Map<Object, FileEntry> candidates =
        files.users().callAs(files.user(), () -> findQuietFiles(files, deliveredFiles, now));
    if (!candidates.isEmpty()) {
      removeOpenForWriting(candidates);
    }
    return Set.copyOf(candidates.values());
  }

  private static Map<Object, FileEntry> findQuietFiles(
      MatchingFiles files, Set<FileEntry> deliveredFiles, Instant now) throws IOException {
    Map<Object, FileEntry> candidates = new HashMap<>();
    for (FileEntry entry : files.modifiedSince(Instant.EPOCH)) {
      Path file = files.directory().resolve(entry.name());
      boolean isQuiet = !entry.modified().isAfter(now.minus(QUIET_PERIOD));
      if (isQuiet && !deliveredFiles.contains(entry) && Files.exists(file)) {
        candidates.put(fileKey(file, LinkOption.NOFOLLOW_LINKS), entry);
      }
    }
    return candidates;
  }

  /** Returns the file's device and inode, which identify it in any mount namespace. */
  private static Object fileKey(Path file, LinkOption... options) throws IOException {
    return Files.readAttributes(file, BasicFileAttributes.class, options).fileKey();
  }

  private static void removeOpenForWriting(Map<Object, FileEntry> candidates) throws IOException {
    try (DirectoryStream<Path> processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
      for (Path process : processes) {
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(process.resolve("fd"))) {
          for (Path descriptor : descriptors) {
            removeIfOpenForWriting(process, descriptor, candidates);
          }
        } catch (IOException | DirectoryIteratorException e) {
          // The process has exited, or belongs to another user and so does not write these files.
        }
      }
    }
  }

  private static void removeIfOpenForWriting(
      Path process, Path descriptor, Map<Object, FileEntry> candidates) {
    try {
      Object key = fileKey(descriptor);
      if (candidates.containsKey(key) && isOpenForWriting(process, descriptor)) {
        candidates.remove(key);
      }
    } catch (IOException e) {
      // The descriptor was closed in the meantime. Continue with the others.
    }
  }

  private static boolean isOpenForWriting(Path process, Path descriptor) throws IOException {
    Path info = process.resolve("fdinfo").resolve(descriptor.getFileName());
    return Files.readAllLines(info).stream()
        .filter(line -> line.startsWith("flags:"))
        .anyMatch(line -> (Integer.parseInt(line.substring(6).strip(), 8) & WRITE_FLAGS) != 0);
  }
}
