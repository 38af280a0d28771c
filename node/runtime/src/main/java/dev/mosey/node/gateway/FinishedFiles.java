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
 * Which results of a program that runs are finished: no process has them open for writing, and
 * nothing has changed them for two seconds, since some programs close a file between two parts. The
 * kernel would tell of each close (inotify), but only who watches every directory all the time;
 * here nothing is looked at unless somebody asks.
 */
final class FinishedFiles {
  private static final Duration QUIET = Duration.ofSeconds(2);

  /** In the flags of an open file: written to, alone or beside reading. */
  private static final int WRITES = 3;

  private FinishedFiles() {}

  /**
   * Those of these files that are finished.
   *
   * @param known as they were when they were given out: left out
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

  /** By which the kernel knows a file, whatever it is called where a program runs. */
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
          // It has ended, or is another user's: then none of this is its own.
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
      // Meanwhile; the others are still to be looked at.
    }
  }

  private static boolean isWritten(Path process, Path open) throws IOException {
    Path info = process.resolve("fdinfo").resolve(open.getFileName());
    return Files.readAllLines(info).stream()
        .filter(line -> line.startsWith("flags:"))
        .anyMatch(line -> (Integer.parseInt(line.substring(6).strip(), 8) & WRITES) != 0);
  }
}
