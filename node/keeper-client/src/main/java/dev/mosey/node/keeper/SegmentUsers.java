package dev.mosey.node.keeper;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds a process outside a live job that maps or has opened the job's shared memory or scratch
 * files. {@code mosd-live} asks before a checkpoint, because its user namespace hides other
 * processes' files.
 */
public final class SegmentUsers {
  /** Captures the major and minor device number and the inode in {@code /proc/PID/maps}. */
  private static final Pattern MAPPING =
      Pattern.compile("(?m)^\\S+ ...s \\S+ (\\p{XDigit}+):(\\p{XDigit}+) (\\d+)");

  /** A file elsewhere could be on a network file system, where {@code stat} can hang. */
  private static final Pattern LOCAL_FILE = Pattern.compile("/(dev/shm/|tmp/|var/tmp/|memfd:)");

  private SegmentUsers() {}

  /**
   * Returns the command that answers a question; see {@code node/keeper/live/supervisor.c}. Blocks.
   *
   * @param question a serial number, and each segment as DEVICE:INODE
   */
  public static String answer(long mainPid, String question) {
    List<String> words = List.of(question.split(" "));
    Set<String> segments = Set.copyOf(words.subList(1, words.size()));
    ProcessTable table = ProcessTable.read();
    Set<Long> job = table.withDescendants(Set.of(mainPid)).keySet();
    String user =
        table.entries().stream()
            .filter(process -> !job.contains(process.pid()))
            .flatMap(process -> findUse(process, segments).stream())
            .findFirst()
            .orElse("0");
    return "user " + words.getFirst() + " " + user;
  }

  private static Optional<String> findUse(ProcessTable.Entry process, Set<String> segments) {
    Path directory = Path.of("/proc", Long.toString(process.threadId()));
    // Programs close a segment after mapping it, so the other order could miss both.
    return Stream.concat(openFiles(directory).stream(), mappedFiles(directory))
        .filter(segments::contains)
        .findFirst()
        .map(segment -> process.pid() + " " + segment);
  }

  private static Stream<String> mappedFiles(Path process) {
    try {
      return MAPPING
          .matcher(Files.readString(process.resolve("maps"), ISO_8859_1))
          .results()
          .map(line -> deviceNumber(line.group(1), line.group(2)) + ":" + line.group(3));
    } catch (IOException exitedOrForeign) {
      return Stream.empty();
    }
  }

  /** Encodes like makedev(3). */
  private static long deviceNumber(String hexMajor, String hexMinor) {
    long minor = Long.parseLong(hexMinor, 16);
    return (Long.parseLong(hexMajor, 16) << 8) | (minor & 0xff) | ((minor & ~0xffL) << 12);
  }

  private static List<String> openFiles(Path process) {
    List<String> files = new ArrayList<>();
    File[] descriptors = process.resolve("fd").toFile().listFiles();
    for (File descriptor : Objects.requireNonNullElse(descriptors, new File[0])) {
      try {
        Path link = descriptor.toPath();
        if (LOCAL_FILE.matcher(Files.readSymbolicLink(link).toString()).lookingAt()) {
          Map<String, Object> file = Files.readAttributes(link, "unix:dev,ino");
          files.add(file.get("dev") + ":" + Long.toUnsignedString((long) file.get("ino")));
        }
      } catch (IOException e) {
        // The descriptor has been closed.
      }
    }
    return files;
  }
}
