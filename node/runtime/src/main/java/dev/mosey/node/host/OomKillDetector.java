package dev.mosey.node.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * Detects recent kills by the kernel's OOM killer. The kernel exposes only a counter, not the
 * victim, so the counter must be polled to know when it increased.
 */
final class OomKillDetector {
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A large process can take seconds to exit, especially under memory pressure. */
  private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final String COUNTER = "oom_kill ";

  private final Path counters;
  private long kills;
  private long lookedNanos;
  private long grewNanos;

  /**
   * Reads the current count as the baseline.
   *
   * @param counters the path of {@code /proc/vmstat}
   */
  OomKillDetector(Path counters) {
    this.counters = counters;
    this.kills = read();
    this.lookedNanos = System.nanoTime();
    this.grewNanos = lookedNanos - RECENT_NANOS;
  }

  /** Reads the counter, at most once per second. */
  synchronized void look() {
    if (System.nanoTime() - lookedNanos >= PAUSE_NANOS) {
      lookNow();
    }
  }

  synchronized boolean hasKilled() {
    lookNow();
    return lookedNanos - grewNanos < RECENT_NANOS;
  }

  private void lookNow() {
    long now = read();
    lookedNanos = System.nanoTime();
    if (now > kills) {
      grewNanos = lookedNanos;
    }
    kills = now;
  }

  /** Returns 0 if the counter is unavailable. */
  private long read() {
    try {
      for (String line : Files.readAllLines(counters)) {
        if (line.startsWith(COUNTER)) {
          return Long.parseLong(line.substring(COUNTER.length()));
        }
      }
    } catch (IOException | NumberFormatException unknown) {
      return 0;
    }
    return 0;
  }
}
