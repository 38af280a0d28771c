package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.AttemptKey;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;

/** The attempts on a mount, and which of them a process belongs to. */
final class Attempts {
  /** Far shorter than the time in which the kernel could reuse a process id. */
  private static final long CACHE_MILLIS = 1_000;

  private static final long SIGKILL_BIT = 1 << 8;

  private final Map<String, Attempt> byKey = new LinkedHashMap<>();

  /** A warden is the subreaper of one task's processes, so it is an ancestor of all of them. */
  private final Map<Integer, Attempt> byWarden = new HashMap<>();

  private final Map<Integer, Attempt> byThread = new HashMap<>();
  private final Map<Integer, Lane> lanes = new HashMap<>();
  private final Procfs procfs = new Procfs();
  private Consumer<Attempt> attachment = _ -> {};
  private long cacheExpiryMillis;
  private long lastNumber;

  /** Registers the parent of a process as the warden of an attempt. */
  Attempt enter(AttemptKey key, int pid) {
    Attempt attempt = findOrAdd(key);
    byWarden.put(parentOf(pid), attempt);
    byThread.put(pid, attempt);

    return attempt;
  }

  private Attempt findOrAdd(AttemptKey key) {
    return byKey.computeIfAbsent(key.toString(), _ -> new Attempt(++lastNumber, key));
  }

  /** Sets the action for a lane's attempt that has just become known. */
  void onDiscovery(Consumer<Attempt> action) {
    attachment = action;
  }

  /**
   * Returns the first attempt of the batch that a lane begins, or null if the process is no lane.
   */
  Attempt beginBatch(int pid, boolean isNewLane) {
    AttemptKey key = Lane.currentAttempt(procfs, pid);
    if (key != null && isNewLane) {
      register(pid, findOrAdd(key));
    }
    Lane lane = key == null ? null : lanes.get(pid);
    if (lane == null) {
      return null;
    }
    lane.first = findOrAdd(key);
    lane.first.trust.trees.copyFrom(lane.trees);
    return lane.first;
  }

  /** {@code mosd-view} has entered the lane's first attempt, and declared its stable trees. */
  private void register(int pid, Attempt first) {
    lanes.remove(pid);
    for (int warden = parentOf(pid); warden > 1; warden = parentOf(warden)) {
      if (byWarden.get(warden) == first) {
        lanes.put(pid, new Lane(warden, first));
        return;
      }
    }
  }

  /** Gives a lane's processes to its current attempt for good, and returns that or null. */
  Attempt promote(int pid) {
    Attempt attempt = lanes.containsKey(pid) ? currentAttempt(pid) : null;
    if (attempt != null) {
      byWarden.put(lanes.remove(pid).warden, attempt);
      byThread.put(pid, attempt);
    }
    return attempt;
  }

  private Attempt currentAttempt(int pid) {
    AttemptKey key = Lane.currentAttempt(procfs, pid);
    Attempt attempt = key == null ? null : byKey.get(key.toString());
    if (key != null && attempt == null) {
      Lane lane = lanes.get(pid);
      attempt = findOrAdd(key);
      attempt.trust.trees.copyFrom(lane.trees);
      attempt.startGeneration = lane.first.startGeneration;
      attempt.hasCurrentServer = lane.first.hasCurrentServer;
      attachment.accept(attempt);
    }
    return attempt;
  }

  /** Returns null if the attempt is unknown. */
  Attempt find(String key) {
    return byKey.get(key);
  }

  void remove(Attempt attempt) {
    byKey.remove(attempt.key.toString());
    byWarden.values().removeIf(candidate -> candidate == attempt);
    byThread.values().removeIf(candidate -> candidate == attempt);
  }

  Collection<Attempt> all() {
    return byKey.values();
  }

  /** Returns the attempt that a thread belongs to, or null. */
  Attempt of(int thread) {
    if (Mount.now() >= cacheExpiryMillis) {
      byThread.clear();
      lanes.keySet().removeIf(pid -> status(pid).isEmpty());
      cacheExpiryMillis = Mount.now() + CACHE_MILLIS;
    }
    Attempt attempt = lanes.containsKey(thread) ? currentAttempt(thread) : null;
    if (attempt != null) {
      return attempt;
    }
    attempt = byThread.get(thread);
    for (int pid = thread; attempt == null && pid > 1; ) {
      pid = parentOf(pid);
      attempt = lanes.containsKey(pid) ? currentAttempt(pid) : null;
      attempt = attempt != null ? attempt : byWarden.getOrDefault(pid, byThread.get(pid));
    }
    if (attempt != null) {
      byThread.put(thread, attempt);
    }
    return attempt;
  }

  /** Returns whether a thread has been killed or is exiting, and only waits for its request. */
  boolean isDying(int thread) {
    String status = status(thread);
    // An exiting thread gives up its memory before it closes its files.
    return !status.isEmpty() && (!status.contains("\nVmSize:") || hasSigkill(status));
  }

  boolean isKilled(int thread) {
    return hasSigkill(status(thread));
  }

  private static boolean hasSigkill(String status) {
    return ((field(status, "SigPnd", 16) | field(status, "ShdPnd", 16)) & SIGKILL_BIT) != 0;
  }

  /**
   * Returns whether a thread is in execve, between discarding its memory and loading the program.
   */
  boolean isInExec(int thread) {
    return status(thread)
        .lines()
        .anyMatch(line -> line.startsWith("VmExe:") && line.endsWith(" 0 kB"));
  }

  private int parentOf(int pid) {
    return (int) field(status(pid), "PPid", 10);
  }

  private static long field(String status, String name, int radix) {
    int start = status.indexOf("\n" + name + ":\t");
    int end = status.indexOf('\n', start + 1);
    return start < 0 || end < 0
        ? 0
        : Long.parseUnsignedLong(status, start + name.length() + 3, end, radix);
  }

  /** Reading {@code stat} instead would wait for a process in execve, which may wait for us. */
  private String status(int pid) {
    return procfs.read("/proc/" + pid + "/status");
  }
}
