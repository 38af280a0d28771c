package dev.mosey.node.keeper;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/** A snapshot of the machine's processes from {@code /proc}, with methods to stop and kill them. */
final class ProcessTable {
  private static final Path PROC = Path.of("/proc");
  private static final long PAUSE_NANOS = 500_000;

  /** The unit of CPU time in /proc. USER_HZ is 100 on every supported platform. */
  private static final long TICK_MICROS = 10_000;

  /**
   * Limits the attempts to stop processes, since one in uninterruptible sleep cannot be stopped.
   */
  private static final int FREEZE_ROUNDS_MAX = 64;

  /** How often the newest PIDs are scanned, which takes about 30 ms in total. */
  private static final int LOOKS_AT_NEWEST = 100;

  private static final int NEWEST = 24;

  /**
   * Several consecutive scans must be empty, because one can miss a process that forks meanwhile.
   */
  private static final int LOOKS_IN_VAIN = 3;

  /** How often to retry reading the environment of a process in execve: half a second in total. */
  private static final int LOOKS_AT_EXEC = 1000;

  /** Field indices in {@code /proc/PID/stat}, counted from the field after the name. */
  private static final int STAT_MEMORY = 20;

  private static final int STAT_ENVIRONMENT = 47;

  /**
   * One process.
   *
   * @param state the state letter, as in {@code ps}
   */
  record Entry(long pid, long parent, char state) {
    boolean isDead() {
      return state == 'Z' || state == 'X';
    }

    boolean isCalm() {
      return isDead() || state == 'T' || state == 't';
    }
  }

  /** A uid that no user has. */
  static final int NOBODY = -1;

  private final Map<Long, Entry> entries;

  private ProcessTable(Map<Long, Entry> entries) {
    this.entries = entries;
  }

  static ProcessTable read() {
    TreeMap<Long, Entry> entries = new TreeMap<>();
    try (DirectoryStream<Path> directories = Files.newDirectoryStream(PROC, "[0-9]*")) {
      for (Path directory : directories) {
        entry(directory).ifPresent(entry -> entries.put(entry.pid(), entry));
      }
    } catch (IOException | DirectoryIteratorException e) {
      throw new IllegalStateException("cannot read /proc: " + e.getMessage(), e);
    }
    return new ProcessTable(entries);
  }

  private static Optional<Entry> entry(Path directory) {
    try {
      String text = Files.readString(directory.resolve("stat"), StandardCharsets.ISO_8859_1);
      // The format is "PID (NAME) STATE PARENT ...", and the name may contain parentheses.
      int name = text.lastIndexOf(')');
      int parent = name + 4;
      return Optional.of(
          new Entry(
              Long.parseLong(directory.getFileName().toString()),
              Long.parseLong(text.substring(parent, text.indexOf(' ', parent))),
              text.charAt(name + 2)));
    } catch (IOException | IndexOutOfBoundsException | NumberFormatException e) {
      return Optional.empty(); // The process has exited.
    }
  }

  /** Returns the live processes whose initial environment has this variable and value. */
  Set<Long> marked(String variable, String value) {
    String wanted = variable + "=" + value;
    Set<Long> found = new HashSet<>();
    for (Entry entry : entries.values()) {
      if (!entry.isDead() && carries(entry.pid(), wanted)) {
        found.add(entry.pid());
      }
    }
    return found;
  }

  /** Returns true if the process's initial environment contains the {@code NAME=value} entry. */
  private static boolean carries(long pid, String wanted) {
    try {
      Path path = PROC.resolve(Long.toString(pid)).resolve("environ");
      String text = new String(Files.readAllBytes(path), StandardCharsets.UTF_8);
      for (int look = 0; text.isEmpty() && look < LOOKS_AT_EXEC && isInExec(pid); look++) {
        LockSupport.parkNanos(PAUSE_NANOS);
        text = new String(Files.readAllBytes(path), StandardCharsets.UTF_8);
      }
      for (int at = text.indexOf(wanted); at >= 0; at = text.indexOf(wanted, at + 1)) {
        int end = at + wanted.length();
        if ((at == 0 || text.charAt(at - 1) == 0)
            && (end == text.length() || text.charAt(end) == 0)) {
          return true;
        }
      }
      return false;
    } catch (IOException e) {
      return false; // Exited, or another user's process, which we could not kill anyway.
    }
  }

  /** Returns true if the process's environment read as empty only because it was in execve. */
  private static boolean isInExec(long pid) throws IOException {
    String[] fields = statistics(pid);
    String end = fields[STAT_ENVIRONMENT + 1];
    boolean empty = !end.equals("0") && end.equals(fields[STAT_ENVIRONMENT]);
    return !fields[STAT_MEMORY].equals("0") && !empty;
  }

  /**
   * Returns the fields of {@code /proc/PID/stat} after the name, which may contain any character.
   */
  private static String[] statistics(long pid) throws IOException {
    Path path = PROC.resolve(Long.toString(pid)).resolve("stat");
    String stat = Files.readString(path, StandardCharsets.ISO_8859_1);
    return stat.substring(stat.lastIndexOf(')') + 2).split(" ");
  }

  /**
   * Stops marked processes that are too short-lived to appear in a snapshot. A fork-and-exit chain
   * always has one of the newest PIDs, so only those are scanned, in a tight loop.
   *
   * @return true if a process was stopped; it will appear in the next snapshot
   */
  static boolean stopNewest(String variable, String value, Set<Long> spared) {
    String wanted = variable + "=" + value;
    boolean stopped = false;
    for (int look = 0; look < LOOKS_AT_NEWEST && !stopped; look++) {
      long newest = newest();
      for (long pid = newest + 2; pid > Math.max(1, newest - NEWEST); pid--) {
        if (!spared.contains(pid) && carries(pid, wanted)) {
          stopped |= SystemCalls.kill(pid, SystemCalls.SIGSTOP);
        }
      }
    }
    return stopped;
  }

  /** Returns the most recently allocated PID. */
  private static long newest() {
    try {
      String text = Files.readString(PROC.resolve("loadavg"), StandardCharsets.US_ASCII).strip();
      return Long.parseLong(text.substring(text.lastIndexOf(' ') + 1));
    } catch (IOException | NumberFormatException e) {
      throw new IllegalStateException("cannot read /proc/loadavg: " + e.getMessage(), e);
    }
  }

  /** Returns the parent's PID, or 0 if the process is not in the snapshot. */
  long parent(long pid) {
    Entry entry = entries.get(pid);
    return entry == null ? 0 : entry.parent();
  }

  /** Returns the roots and their descendants, excluding dead processes. */
  Map<Long, Entry> withDescendants(Set<Long> roots) {
    Map<Long, Boolean> chosen = new HashMap<>();
    roots.forEach(root -> chosen.put(root, true));
    TreeMap<Long, Entry> found = new TreeMap<>();
    for (Entry entry : entries.values()) {
      if (isBelow(entry.pid(), chosen) && !entry.isDead()) {
        found.put(entry.pid(), entry);
      }
    }
    return found;
  }

  private boolean isBelow(long pid, Map<Long, Boolean> known) {
    Boolean before = known.get(pid);
    if (before != null) {
      return before;
    }
    known.put(pid, false); // Breaks cycles, which a non-atomic snapshot can contain.
    Entry entry = entries.get(pid);
    boolean below = entry != null && isBelow(entry.parent(), known);
    known.put(pid, below);
    return below;
  }

  /** Sums the resource usage of the processes, skipping any that have exited. */
  static WorkloadUsage usage(Set<Long> pids) {
    long ticks = 0;
    long kilobytes = 0;
    int count = 0;
    for (long pid : pids) {
      try {
        Path directory = PROC.resolve(Long.toString(pid));
        String[] fields = statistics(pid);
        for (int i = 11; i <= 14; i++) {
          ticks += Long.parseLong(fields[i]);
        } // The fields above are utime, stime, cutime and cstime.
        for (String line :
            Files.readAllLines(directory.resolve("status"), StandardCharsets.ISO_8859_1)) {
          if (line.startsWith("VmRSS:")) {
            kilobytes += Long.parseLong(line.replaceAll("[^0-9]", ""));
          }
        }
        count++;
      } catch (IOException | IndexOutOfBoundsException | NumberFormatException e) {
        // The process has exited.
      }
    }
    return new WorkloadUsage(ticks * TICK_MICROS, kilobytes << 10, count);
  }

  /** Returns the process's real uid, or {@link #NOBODY} if it has exited. */
  static int user(long pid) {
    try {
      Path status = PROC.resolve(Long.toString(pid)).resolve("status");
      for (String line : Files.readAllLines(status, StandardCharsets.ISO_8859_1)) {
        if (line.startsWith("Uid:")) {
          return Integer.parseUnsignedInt(line.split("\\s+")[1]);
        }
      }
    } catch (IOException ended) {
      // The process has exited.
    }
    return NOBODY;
  }

  static Set<Long> selfAndAncestors() {
    Set<Long> line = new HashSet<>();
    for (Optional<ProcessHandle> process = Optional.of(ProcessHandle.current());
        process.isPresent();
        process = process.get().parent()) {
      line.add(process.get().pid());
    }
    return line;
  }

  /**
   * Stops the selected processes until a scan finds none running. Stopped processes cannot fork, so
   * this converges even for a program that forks continuously.
   *
   * @param selection applied to a new snapshot in each round
   * @return the processes selected in the last round
   */
  static Map<Long, Entry> freeze(Selection selection) {
    Map<Long, Entry> selected = Map.of();
    for (int round = 0; round < FREEZE_ROUNDS_MAX; round++) {
      selected = selection.of(read());
      List<Entry> awake = selected.values().stream().filter(Predicate.not(Entry::isCalm)).toList();
      if (awake.isEmpty()) {
        break;
      }
      awake.forEach(entry -> SystemCalls.kill(entry.pid(), SystemCalls.SIGSTOP));
      if (round > 0) {
        LockSupport.parkNanos(PAUSE_NANOS);
      }
    }
    return selected;
  }

  /**
   * Stops and kills the selected processes until none is left.
   *
   * @param patience how long to keep trying
   * @return true if all are gone
   */
  static boolean end(Selection selection, Duration patience) {
    long started = System.nanoTime();
    int looksInVain = 0;
    while (true) {
      Map<Long, Entry> selected = freeze(selection);
      looksInVain = selected.isEmpty() ? looksInVain + 1 : 0;
      if (looksInVain == LOOKS_IN_VAIN) {
        return true;
      }
      selected.keySet().forEach(pid -> SystemCalls.kill(pid, SystemCalls.SIGKILL));
      if (System.nanoTime() - started > patience.toNanos()) {
        return false;
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  /** Selects processes from a snapshot. */
  interface Selection {
    /** Returns the selected live processes by PID. */
    Map<Long, Entry> of(ProcessTable table);
  }
}
