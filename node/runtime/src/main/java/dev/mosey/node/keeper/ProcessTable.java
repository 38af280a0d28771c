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

/** A picture of the machine's processes, from {@code /proc}; and ending some of them. */
final class ProcessTable {
  private static final Path PROC = Path.of("/proc");
  private static final long PAUSE_NANOS = 500_000;

  /** What /proc counts CPU time in: USER_HZ is 100 on every platform that runs this JVM. */
  private static final long TICK_MICROS = 10_000;

  /**
   * Rounds of stopping before those that can't be stopped (in an uninterruptible call) are left.
   */
  private static final int FREEZE_ROUNDS_MAX = 64;

  /** How often, and how far back, the newest processes are looked at: some 30 ms in all. */
  private static final int LOOKS_AT_NEWEST = 100;

  private static final int NEWEST = 24;

  /** So many pictures in a row without any: one alone may miss what changes while it is taken. */
  private static final int LOOKS_IN_VAIN = 3;

  /** For so many pauses, half a second in all, a process may be on its way into a program. */
  private static final int LOOKS_AT_EXEC = 1000;

  /** Fields of {@code /proc/PID/stat}, counted from the one after the name. */
  private static final int STAT_MEMORY = 20;

  private static final int STAT_ENVIRONMENT = 47;

  /**
   * One process.
   *
   * @param state letter of its state, as in {@code ps}
   */
  record Entry(long pid, long parent, char state) {
    boolean isDead() {
      return state == 'Z' || state == 'X';
    }

    boolean isCalm() {
      return isDead() || state == 'T' || state == 't';
    }
  }

  /** No user has this number. */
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
      // "PID (NAME) STATE PARENT ...", where the name may hold anything, brackets too.
      int name = text.lastIndexOf(')');
      int parent = name + 4;
      return Optional.of(
          new Entry(
              Long.parseLong(directory.getFileName().toString()),
              Long.parseLong(text.substring(parent, text.indexOf(' ', parent))),
              text.charAt(name + 2)));
    } catch (IOException | IndexOutOfBoundsException | NumberFormatException e) {
      return Optional.empty(); // it has ended meanwhile
    }
  }

  /** Those whose environment at their start has this variable with this value; not the dead. */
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

  /** Whether this line is in the environment that the process was started with. */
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
      return false; // it has ended, or is somebody else's, whom we could not end anyway
    }
  }

  /**
   * Whether it has an environment, or is about to get one, though none could be read: it is just
   * becoming another program.
   */
  private static boolean isInExec(long pid) throws IOException {
    String[] fields = statistics(pid);
    String end = fields[STAT_ENVIRONMENT + 1];
    boolean empty = !end.equals("0") && end.equals(fields[STAT_ENVIRONMENT]);
    return !fields[STAT_MEMORY].equals("0") && !empty;
  }

  /** The fields of its {@code stat} after the name, which may hold anything. */
  private static String[] statistics(long pid) throws IOException {
    Path path = PROC.resolve(Long.toString(pid)).resolve("stat");
    String stat = Files.readString(path, StandardCharsets.ISO_8859_1);
    return stat.substring(stat.lastIndexOf(')') + 2).split(" ");
  }

  /**
   * Stops what carries the variable and is so short-lived that no picture shows it: such a chain is
   * always among the newest processes, so only those are looked at, quickly and often.
   *
   * @return whether there was one; it is stopped and will be in the next picture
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

  /** The process id that was given out last. */
  private static long newest() {
    try {
      String text = Files.readString(PROC.resolve("loadavg"), StandardCharsets.US_ASCII).strip();
      return Long.parseLong(text.substring(text.lastIndexOf(' ') + 1));
    } catch (IOException | NumberFormatException e) {
      throw new IllegalStateException("cannot read /proc/loadavg: " + e.getMessage(), e);
    }
  }

  /** The parent of a process; 0 when it is not there. */
  long parent(long pid) {
    Entry entry = entries.get(pid);
    return entry == null ? 0 : entry.parent();
  }

  /** These with all that descends from them, without the dead. */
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
    known.put(pid, false); // ends a circle, which a picture of something that moves may show
    Entry entry = entries.get(pid);
    boolean below = entry != null && isBelow(entry.parent(), known);
    known.put(pid, below);
    return below;
  }

  /** What these processes use; those that have ended meanwhile use nothing. */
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
        } // own, then children's
        for (String line :
            Files.readAllLines(directory.resolve("status"), StandardCharsets.ISO_8859_1)) {
          if (line.startsWith("VmRSS:")) {
            kilobytes += Long.parseLong(line.replaceAll("[^0-9]", ""));
          }
        }
        count++;
      } catch (IOException | IndexOutOfBoundsException | NumberFormatException e) {
        // It has ended.
      }
    }
    return new WorkloadUsage(ticks * TICK_MICROS, kilobytes << 10, count);
  }

  /** The number of the user who runs it; {@link #NOBODY} when it has ended. */
  static int user(long pid) {
    try {
      Path status = PROC.resolve(Long.toString(pid)).resolve("status");
      for (String line : Files.readAllLines(status, StandardCharsets.ISO_8859_1)) {
        if (line.startsWith("Uid:")) {
          return Integer.parseUnsignedInt(line.split("\\s+")[1]);
        }
      }
    } catch (IOException ended) {
      // As told.
    }
    return NOBODY;
  }

  /** This process and its ancestors. */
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
   * Stops all processes that the selection names, until a look finds none of them awake: what is
   * stopped does not fork, so this comes to an end even against a program that forks without pause.
   *
   * @param selection what to stop, of a fresh picture
   * @return them, as last seen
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
   * Freezes and kills until none is left.
   *
   * @param patience after this it gives up on those that can't be killed
   * @return whether all are gone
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

  /** Chooses processes of a picture. */
  interface Selection {
    /** The chosen ones; none of them dead. */
    Map<Long, Entry> of(ProcessTable table);
  }
}
