package dev.mosey.node.load;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/**
 * Benchmarks a core relative to the standard core, with a mix of integer arithmetic, floating point
 * and memory accesses that miss the L1 cache. Takes the best of many short trials, timed by thread
 * CPU time, because other work on the machine can only slow a trial down.
 */
public final class Calibration {
  /**
   * The standard core's rate: roughly a 2020 server core with the C1 compiler, which the daemon's
   * launcher selects.
   */
  static final double STANDARD_ROUNDS_PER_SECOND = 1_300;

  private static final int MEMORY_WORDS = 1 << 16;
  private static final int WARM_UP_TRIALS = 25;
  private static final int TRIALS = 60;
  private static final long TRIAL_NANOS = 12_000_000L;
  private static final double SPEED_MIN = 0.01;
  private static final double SPEED_MAX = 100;

  private Calibration() {}

  /** Returns the relative speed, rounded to 0.05. Takes about one second of CPU time. */
  public static double measure() {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    long[] memory = new long[MEMORY_WORDS];
    double bestRate = 0;
    for (int trial = 0; trial < WARM_UP_TRIALS + TRIALS; trial++) {
      double rate = measureRate(threads, memory);
      bestRate = trial < WARM_UP_TRIALS ? 0 : Math.max(bestRate, rate);
    }
    return Math.clamp(
        Math.rint(bestRate / STANDARD_ROUNDS_PER_SECOND * 20) / 20, SPEED_MIN, SPEED_MAX);
  }

  private static double measureRate(ThreadMXBean threads, long[] memory) {
    boolean hasCpuTime = threads.isCurrentThreadCpuTimeSupported();
    long startNanos = hasCpuTime ? threads.getCurrentThreadCpuTime() : System.nanoTime();
    long rounds = 0;
    long elapsedNanos;
    do {
      if (runRound(memory, rounds) == 0.5) {
        memory[0]++; // Never reached; stops the JIT from eliminating the computation.
      }
      rounds++;
      elapsedNanos =
          (hasCpuTime ? threads.getCurrentThreadCpuTime() : System.nanoTime()) - startNanos;
    } while (elapsedNanos < TRIAL_NANOS);
    return rounds * 1e9 / elapsedNanos;
  }

  private static double runRound(long[] memory, long seed) {
    long state = seed + 0x9E3779B97F4A7C15L;
    double sum = 0;
    for (int i = 0; i < 4 * MEMORY_WORDS; i++) {
      state ^= state << 13;
      state ^= state >>> 7;
      state ^= state << 17;
      int index = (int) (state & MEMORY_WORDS - 1);
      memory[index] += state;
      sum += (memory[index] >>> 11) * 0x1.0p-53;
    }
    return sum;
  }
}
