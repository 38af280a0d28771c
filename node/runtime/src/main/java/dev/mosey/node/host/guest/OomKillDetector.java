package dev.mosey.node.host.guest;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * Detects recent kills by the kernel's OOM killer. The kernel exposes only a counter, not the
 * victim, so the counter must be polled to know when it increased.
 */
public final class OomKillDetector {
  private static final long POLL_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A large process can take seconds to exit, especially under memory pressure. */
  private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final String COUNTER = "oom_kill ";

  private final Path vmstat;
  private long killCount;
  private long polledAtNanos;
  private long lastKillNanos;

  /**
   * Reads the current count as the baseline.
   *
   * @param vmstat the path of {@code /proc/vmstat}
   */
  public OomKillDetector(Path vmstat) {
    this.vmstat = vmstat;
    this.killCount = readKillCount();
    this.polledAtNanos = System.nanoTime();
    this.lastKillNanos = polledAtNanos - RECENT_NANOS;
  }

  /** Reads the counter, at most once per second. */
  synchronized void poll() {
    if (System.nanoTime() - polledAtNanos >= POLL_INTERVAL_NANOS) {
      pollNow();
    }
  }

  synchronized boolean hasRecentKill() {
    pollNow();
    return polledAtNanos - lastKillNanos < RECENT_NANOS;
  }

  private void pollNow() {
    long count = readKillCount();
    polledAtNanos = System.nanoTime();
    if (count > killCount) {
      lastKillNanos = polledAtNanos;
    }
    killCount = count;
  }

  /** Returns 0 if the counter is unavailable. */
  private long readKillCount() {
    try {
      for (String line : Files.readAllLines(vmstat)) {
        if (line.startsWith(COUNTER)) {
          return Long.parseLong(line.substring(COUNTER.length()));
        }
      }
    } catch (IOException | NumberFormatException e) {
      return 0;
    }
    return 0;
  }
}
