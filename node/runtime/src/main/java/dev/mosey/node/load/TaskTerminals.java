package dev.mosey.node.load;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Recognizes the pseudo-terminals that Mosey or its tasks have opened, for {@link
 * UserActivityProbe}. An instance is a snapshot of the process table.
 */
final class TaskTerminals {
  private static final String WARDEN_COMM = "mosd-warden";
  private static final int PTS_FIRST_MAJOR = 136;

  /** Captures comm, ppid and tty_nr. The comm may itself contain parentheses. */
  private static final Pattern STAT =
      Pattern.compile("(?s)\\d+ \\((.*)\\) \\S (\\d+) \\S+ \\S+ (-?\\d+) ");

  /** The index is that of the controlling terminal, or negative if it is no pseudo-terminal. */
  private record Entry(Path directory, boolean isWarden, String parent, int ptsIndex) {}

  private final Map<String, Entry> processes = new HashMap<>();

  TaskTerminals(Path proc) {
    for (Path directory : ActivityFiles.list(proc, "[0-9]*")) {
      Matcher stat = STAT.matcher(ActivityFiles.read(directory.resolve("stat")));
      if (stat.lookingAt()) {
        processes.put(
            directory.getFileName().toString(),
            new Entry(
                directory,
                stat.group(1).equals(WARDEN_COMM),
                stat.group(2),
                ptsIndex(Integer.parseInt(stat.group(3)))));
      }
    }
  }

  private static int ptsIndex(int deviceNumber) {
    int major = (deviceNumber >> 8) & 0xfff;
    int minor = (deviceNumber & 0xff) | ((deviceNumber >>> 12) & 0xfff00);
    return (major - PTS_FIRST_MAJOR) * 256 + minor;
  }

  /** True if a task uses the terminal, and it is not the controlling terminal of anyone else. */
  boolean contains(Path device) throws IOException {
    Path terminal = device.toRealPath();
    int index = Integer.parseInt(terminal.getFileName().toString());
    boolean isUsedByTask = false;
    for (Entry process : processes.values()) {
      boolean isTask = isTask(process);
      boolean usesIndex = process.ptsIndex() == index || (isTask && holdsMaster(process, index));
      if (usesIndex && seesTerminal(process, terminal)) {
        if (!isTask) {
          return false;
        }
        isUsedByTask = true;
      }
    }
    return isUsedByTask;
  }

  /** A warden is a subreaper, so even a task's detached processes descend from it. */
  private boolean isTask(Entry process) {
    Entry ancestor = process;
    // A PID that was reused during the scan could form a cycle.
    for (int depth = 0; ancestor != null && depth < processes.size(); depth++) {
      if (ancestor.isWarden()) {
        return true;
      }
      ancestor = processes.get(ancestor.parent());
    }
    return false;
  }

  private static boolean holdsMaster(Entry process, int index) {
    for (Path descriptor : ActivityFiles.list(process.directory().resolve("fd"), "*")) {
      Path info = process.directory().resolve("fdinfo").resolve(descriptor.getFileName());
      if (isMaster(descriptor)
          && ActivityFiles.read(info).contains("tty-index:\t" + index + "\n")) {
        return true;
      }
    }
    return false;
  }

  private static boolean isMaster(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).endsWith("ptmx");
    } catch (IOException closed) {
      return false;
    }
  }

  /** False for a process in a container, which numbers its terminals separately. */
  private static boolean seesTerminal(Entry process, Path terminal) {
    try {
      return Files.isSameFile(process.directory().resolve("root/dev/pts"), terminal.getParent());
    } catch (IOException notPermitted) {
      return true;
    }
  }
}
