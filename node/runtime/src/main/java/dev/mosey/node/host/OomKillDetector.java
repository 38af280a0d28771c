package dev.mosey.node.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * Whether the kernel has just killed something because memory had run out: it tells nobody whom,
 * only counts. To be looked at now and then, so that it is known when the count has grown.
 */
final class OomKillDetector {
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A large process takes its time to be gone, most of all where there is no memory. */
  private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final String COUNTER = "oom_kill ";

  private final Path counters;
  private long kills;
  private long lookedNanos;
  private long grewNanos;

  /**
   * Begins with what was killed by now.
   *
   * @param counters {@code /proc/vmstat}
   */
  OomKillDetector(Path counters) {
    this.counters = counters;
    this.kills = read();
    this.lookedNanos = System.nanoTime();
    this.grewNanos = lookedNanos - RECENT_NANOS;
  }

  /** Looks, unless it has just done so. */
  synchronized void look() {
    if (System.nanoTime() - lookedNanos >= PAUSE_NANOS) {
      lookNow();
    }
  }

  /** Whether it has killed within the last seconds. */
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

  /** 0 where the kernel does not say. */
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
