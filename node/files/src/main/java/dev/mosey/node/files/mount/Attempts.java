package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.AttemptKey;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;

/** The attempts on a mount, and which of them a process belongs to. */
final class Attempts {
  /** Far shorter than the time in which the kernel could reuse a process id. */
  private static final long CACHE_MILLIS = 1_000;

  private static final long SIGKILL_BIT = 1 << 8;

  private final Map<String, Attempt> byKey = new LinkedHashMap<>();

  /** A warden is the subreaper of one task's processes, so it is an ancestor of all of them. */
  private final Map<Integer, Attempt> byWarden = new HashMap<>();

  private final Map<Integer, Attempt> byThread = new HashMap<>();
  private final Procfs procfs = new Procfs();
  private long cacheExpiryMillis;
  private long lastNumber;

  /** Registers the parent of a process as the warden of an attempt. */
  Attempt enter(AttemptKey key, int pid) {
    Attempt attempt = byKey.get(key.toString());
    if (attempt == null) {
      attempt = new Attempt(++lastNumber, key);
      byKey.put(key.toString(), attempt);
    }
    byWarden.put(parentOf(pid), attempt);
    byThread.put(pid, attempt);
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
      cacheExpiryMillis = Mount.now() + CACHE_MILLIS;
    }
    Attempt attempt = byThread.get(thread);
    for (int pid = thread; attempt == null && pid > 1; ) {
      pid = parentOf(pid);
      attempt = byWarden.getOrDefault(pid, byThread.get(pid));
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
