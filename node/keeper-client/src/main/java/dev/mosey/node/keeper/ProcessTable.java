package dev.mosey.node.keeper;

import dev.mosey.linux.SystemCalls;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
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
  private static final long RETRY_DELAY_NANOS = 500_000;

  /**
   * Limits the attempts to stop processes, since one in uninterruptible sleep cannot be stopped.
   */
  private static final int FREEZE_ROUNDS_MAX = 64;

  /** How often the newest PIDs are scanned, which takes about 30 ms in total. */
  private static final int NEWEST_SCANS = 100;

  private static final int NEWEST_PID_COUNT = 24;

  /**
   * Several consecutive scans must be empty, because one can miss a process that forks meanwhile.
   */
  private static final int EMPTY_SCANS_REQUIRED = 3;

  /** How often to retry reading the environment of a process in execve: half a second in total. */
  private static final int EXEC_RETRIES_MAX = 1000;

  /** One is not enough: without address randomization, execve can reuse the same addresses. */
  private static final int STABLE_READS = 10;

  /** Field indices in {@code /proc/PID/stat}, counted from the field after the name. */
  private static final int STAT_VSIZE = 20;

  private static final int STAT_ENV_END = 48;

  private static final String NO_ADDRESS = "0";

  /**
   * One process.
   *
   * @param state the state letter, as in {@code ps}
   * @param threadId the thread that represents the process: the main thread, unless that has exited
   */
  record Entry(long pid, long parent, char state, long threadId) {
    boolean isDead() {
      return state == 'Z' || state == 'X';
    }

    boolean isStoppedOrDead() {
      return isDead() || state == 'T' || state == 't';
    }
  }

  /** A uid that no user has. */
  static final int NO_UID = -1;

  private final Map<Long, Entry> entries;

  private ProcessTable(Map<Long, Entry> entries) {
    this.entries = entries;
  }

  static ProcessTable read() {
    TreeMap<Long, Entry> entries = new TreeMap<>();
    try (DirectoryStream<Path> directories = Files.newDirectoryStream(PROC, "[0-9]*")) {
      for (Path directory : directories) {
        readEntry(directory).ifPresent(entry -> entries.put(entry.pid(), entry));
      }
    } catch (IOException | DirectoryIteratorException e) {
      throw new IllegalStateException("cannot read /proc: " + e.getMessage(), e);
    }
    return new ProcessTable(entries);
  }

  /** A process whose main thread has exited looks like a zombie, so its threads are checked too. */
  private static Optional<Entry> readEntry(Path directory) {
    long pid = Long.parseLong(directory.getFileName().toString());
    Optional<Entry> mainThread = readThread(pid, directory);
    if (mainThread.filter(Entry::isDead).isEmpty()) {
      return mainThread;
    }
    try (DirectoryStream<Path> threads = Files.newDirectoryStream(directory.resolve("task"))) {
      for (Path thread : threads) {
        Optional<Entry> survivor = readThread(pid, thread).filter(entry -> !entry.isDead());
        if (survivor.isPresent()) {
          return survivor;
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      // The zombie has been reaped.
    }
    return mainThread;
  }

  private static Optional<Entry> readThread(long pid, Path directory) {
    try {
      String text = Files.readString(directory.resolve("stat"), StandardCharsets.ISO_8859_1);
      // The format is "PID (NAME) STATE PARENT ...", and the name may contain parentheses.
      int nameEnd = text.lastIndexOf(')');
      int parentStart = nameEnd + 4;
      return Optional.of(
          new Entry(
              pid,
              Long.parseLong(text.substring(parentStart, text.indexOf(' ', parentStart))),
              text.charAt(nameEnd + 2),
              Long.parseLong(directory.getFileName().toString())));
    } catch (IOException | IndexOutOfBoundsException | NumberFormatException e) {
      return Optional.empty(); // The process has exited.
    }
  }

  /** Returns the live processes whose initial environment has this variable and value. */
  Set<Long> findByVariable(String variable, String value) {
    String assignment = variable + "=" + value;
    Set<Long> matches = new HashSet<>();
    for (Entry entry : entries.values()) {
      if (!entry.isDead() && isMarked(entry.threadId(), assignment)) {
        matches.add(entry.pid());
      }
    }
    return matches;
  }

  private static boolean isMarked(long pid, String assignment) {
    return !isInLiveNamespace(pid) && environmentContains(pid, assignment);
  }

  /**
   * A migrated program has the environment from its first node, which may be on this machine too.
   * Its supervisor's environment names the current node, and the program cannot outlive that.
   */
  private static boolean isInLiveNamespace(long pid) {
    try {
      long init = pid;
      for (long next = pid;
          hasOtherPidNamespace(next);
          next = Long.parseLong(statFields(next)[1])) {
        init = next;
      }
      return init != pid
          && Files.readString(PROC.resolve(init + "/comm"), StandardCharsets.ISO_8859_1)
              .startsWith("mosd-live");
    } catch (IOException e) {
      return true; // The process or a parent has exited. The next scan looks again.
    }
  }

  /** NSpid has one number for each namespace, starting with that of {@code /proc}. */
  private static boolean hasOtherPidNamespace(long pid) throws IOException {
    return Files.readAllLines(PROC.resolve(pid + "/status"), StandardCharsets.ISO_8859_1).stream()
        .anyMatch(line -> line.startsWith("NSpid:") && line.indexOf('\t') < line.lastIndexOf('\t'));
  }

  /** Returns true if the process's initial environment contains the {@code NAME=value} entry. */
  static boolean environmentContains(long pid, String assignment) {
    try {
      String text = readEnvironment(pid);
      for (int index = text.indexOf(assignment);
          index >= 0;
          index = text.indexOf(assignment, index + 1)) {
        int end = index + assignment.length();
        if ((index == 0 || text.charAt(index - 1) == 0)
            && (end == text.length() || text.charAt(end) == 0)) {
          return true;
        }
      }
      return false;
    } catch (IOException e) {
      return false; // Exited, or another user's process, which we could not kill anyway.
    }
  }

  /**
   * An environment reads as empty during execve, but also if the process has none or has unmapped
   * it, like the copy of a spread process. Only execve resets or moves the environment's end.
   */
  private static String readEnvironment(long pid) throws IOException {
    Path path = PROC.resolve(Long.toString(pid)).resolve("environ");
    String lastEnd = NO_ADDRESS;
    int stableReads = 0;
    for (int attempt = 0; attempt < EXEC_RETRIES_MAX && stableReads < STABLE_READS; attempt++) {
      byte[] environment = Files.readAllBytes(path);
      if (environment.length > 0) {
        return new String(environment, StandardCharsets.UTF_8);
      }
      String[] fields = statFields(pid);
      if (fields[STAT_VSIZE].equals("0")) {
        break; // A kernel thread, or a process that is exiting.
      }
      String end = fields[STAT_ENV_END];
      if (end.equals(NO_ADDRESS)) {
        LockSupport.parkNanos(RETRY_DELAY_NANOS);
      }
      stableReads = !end.equals(NO_ADDRESS) && end.equals(lastEnd) ? stableReads + 1 : 0;
      lastEnd = end;
    }
    return "";
  }

  /**
   * Returns the fields of {@code /proc/PID/stat} after the name, which may contain any character.
   */
  private static String[] statFields(long pid) throws IOException {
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
  static boolean stopNewest(String variable, String value, Set<Long> excludedPids) {
    String assignment = variable + "=" + value;
    boolean hasStopped = false;
    for (int attempt = 0; attempt < NEWEST_SCANS && !hasStopped; attempt++) {
      long newestPid = newestPid();
      for (long pid = newestPid + 2; pid > Math.max(1, newestPid - NEWEST_PID_COUNT); pid--) {
        if (!excludedPids.contains(pid) && isMarked(pid, assignment)) {
          hasStopped |= SystemCalls.kill(pid, SystemCalls.SIGSTOP);
        }
      }
    }
    return hasStopped;
  }

  /** Returns the most recently allocated PID. */
  private static long newestPid() {
    try {
      String text = Files.readString(PROC.resolve("loadavg"), StandardCharsets.US_ASCII).strip();
      return Long.parseLong(text.substring(text.lastIndexOf(' ') + 1));
    } catch (IOException | NumberFormatException e) {
      throw new IllegalStateException("cannot read /proc/loadavg: " + e.getMessage(), e);
    }
  }

  Collection<Entry> entries() {
    return entries.values();
  }

  /** Returns the parent's PID, or 0 if the process is not in the snapshot. */
  long parent(long pid) {
    Entry entry = entries.get(pid);
    return entry == null ? 0 : entry.parent();
  }

  /** Returns the roots and their descendants, excluding dead processes. */
  Map<Long, Entry> withDescendants(Set<Long> roots) {
    Map<Long, Boolean> cache = new HashMap<>();
    roots.forEach(root -> cache.put(root, true));
    TreeMap<Long, Entry> matches = new TreeMap<>();
    for (Entry entry : entries.values()) {
      if (isInSubtree(entry.pid(), cache) && !entry.isDead()) {
        matches.put(entry.pid(), entry);
      }
    }
    return matches;
  }

  private boolean isInSubtree(long pid, Map<Long, Boolean> cache) {
    Boolean cached = cache.get(pid);
    if (cached != null) {
      return cached;
    }
    cache.put(pid, false); // Breaks cycles, which a non-atomic snapshot can contain.
    Entry entry = entries.get(pid);
    boolean inSubtree = entry != null && isInSubtree(entry.parent(), cache);
    cache.put(pid, inSubtree);
    return inSubtree;
  }

  /** Returns the process's real uid, or {@link #NO_UID} if it has exited. */
  static int uidOf(long pid) {
    try {
      Path status = PROC.resolve(Long.toString(pid)).resolve("status");
      for (String line : Files.readAllLines(status, StandardCharsets.ISO_8859_1)) {
        if (line.startsWith("Uid:")) {
          return Integer.parseUnsignedInt(line.split("\\s+")[1]);
        }
      }
    } catch (IOException e) {
      // The process has exited.
    }
    return NO_UID;
  }

  static Set<Long> selfAndAncestors() {
    Set<Long> pids = new HashSet<>();
    for (Optional<ProcessHandle> process = Optional.of(ProcessHandle.current());
        process.isPresent();
        process = process.get().parent()) {
      pids.add(process.get().pid());
    }
    return pids;
  }

  /**
   * Stops the selected processes until a scan finds none running. Stopped processes cannot fork, so
   * this converges even for a program that forks continuously.
   *
   * @param selection applied to a new snapshot in each round
   * @return the processes selected in the last round
   */
  private static Map<Long, Entry> freeze(Selection selection) {
    Map<Long, Entry> selected = Map.of();
    for (int round = 0; round < FREEZE_ROUNDS_MAX; round++) {
      selected = selection.select(read());
      List<Entry> running =
          selected.values().stream().filter(Predicate.not(Entry::isStoppedOrDead)).toList();
      if (running.isEmpty()) {
        break;
      }
      running.forEach(entry -> SystemCalls.kill(entry.pid(), SystemCalls.SIGSTOP));
      if (round > 0) {
        LockSupport.parkNanos(RETRY_DELAY_NANOS);
      }
    }
    return selected;
  }

  /**
   * Stops and kills the selected processes until none is left.
   *
   * @param timeout how long to keep trying
   * @return true if all are gone
   */
  static boolean killAll(Selection selection, Duration timeout) {
    long startNanos = System.nanoTime();
    int emptyScans = 0;
    while (true) {
      Map<Long, Entry> selected = freeze(selection);
      emptyScans = selected.isEmpty() ? emptyScans + 1 : 0;
      if (emptyScans == EMPTY_SCANS_REQUIRED) {
        return true;
      }
      selected.keySet().forEach(pid -> SystemCalls.kill(pid, SystemCalls.SIGKILL));
      if (System.nanoTime() - startNanos > timeout.toNanos()) {
        return false;
      }
      LockSupport.parkNanos(RETRY_DELAY_NANOS);
    }
  }

  /** Selects processes from a snapshot. */
  interface Selection {
    /** Returns the selected live processes by PID. */
    Map<Long, Entry> select(ProcessTable table);
  }
}
