package dev.mosey.node.gateway;

import dev.mosey.node.gateway.MatchingFiles.Named;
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
  private static final Duration QUIET = Duration.ofSeconds(2);

  /** The mask {@code O_WRONLY | O_RDWR} for the flags of an open file. */
  private static final int WRITES = 3;

  private FinishedFiles() {}

  /**
   * Returns the matching files that are finished.
   *
   * @param known files that were already delivered, which are skipped unless they have changed
   */
  static Set<Named> of(MatchingFiles files, Set<Named> known, Instant now) throws IOException {
    Map<Object, Named> quiet = files.users().as(files.user(), () -> quiet(files, known, now));
    if (!quiet.isEmpty()) {
      leaveOutWhatIsWritten(quiet);
    }
    return Set.copyOf(quiet.values());
  }

  private static Map<Object, Named> quiet(MatchingFiles files, Set<Named> known, Instant now)
      throws IOException {
    Map<Object, Named> quiet = new HashMap<>();
    for (Named each : files.since(Instant.EPOCH)) {
      Path file = files.directory().resolve(each.name());
      boolean isQuiet = !each.modified().isAfter(now.minus(QUIET));
      if (isQuiet && !known.contains(each) && Files.exists(file)) {
        quiet.put(key(file, LinkOption.NOFOLLOW_LINKS), each);
      }
    }
    return quiet;
  }

  /** Returns the file's device and inode, which identify it in any mount namespace. */
  private static Object key(Path file, LinkOption... how) throws IOException {
    return Files.readAttributes(file, BasicFileAttributes.class, how).fileKey();
  }

  private static void leaveOutWhatIsWritten(Map<Object, Named> quiet) throws IOException {
    try (DirectoryStream<Path> processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
      for (Path process : processes) {
        try (DirectoryStream<Path> open = Files.newDirectoryStream(process.resolve("fd"))) {
          for (Path each : open) {
            look(process, each, quiet);
          }
        } catch (IOException | DirectoryIteratorException gone) {
          // The process has exited, or belongs to another user and so does not write these files.
        }
      }
    }
  }

  private static void look(Path process, Path open, Map<Object, Named> quiet) {
    try {
      Object key = key(open);
      if (quiet.containsKey(key) && isWritten(process, open)) {
        quiet.remove(key);
      }
    } catch (IOException closed) {
      // The descriptor was closed in the meantime. Continue with the others.
    }
  }

  private static boolean isWritten(Path process, Path open) throws IOException {
    Path info = process.resolve("fdinfo").resolve(open.getFileName());
    return Files.readAllLines(info).stream()
        .filter(line -> line.startsWith("flags:"))
        .anyMatch(line -> (Integer.parseInt(line.substring(6).strip(), 8) & WRITES) != 0);
  }
}
