package dev.mosey.node.testcluster;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Polls for conditions that depend on other processes. */
public final class Await {
  private static final long PAUSE_MILLIS = 10;

  /**
   * The polling interval grows up to this limit, because frequent polling takes CPU time from the
   * awaited process.
   */
  private static final long PAUSE_MILLIS_MOST = 200;

  private Await() {}

  /**
   * Waits until the condition holds. On timeout, fails with the description and the observed state.
   */
  public static void until(
      Duration patience, String what, BooleanSupplier condition, Supplier<String> seen) {
    long until = System.nanoTime() + patience.toNanos();
    long pause = PAUSE_MILLIS;
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - until > 0) {
        throw new AssertionError(
            "timed out after "
                + patience.toSeconds()
                + " s: "
                + what
                + "; observed: "
                + seen.get());
      }
      pause(pause);
      pause = Math.min(PAUSE_MILLIS_MOST, pause + pause / 2);
    }
  }

  /** Waits until the condition holds. On timeout, fails with the description. */
  public static void until(Duration patience, String what, BooleanSupplier condition) {
    until(patience, what, condition, () -> "the condition is false");
  }

  private static void pause(long millis) {
    try {
      // sleeps because the state of another process can only be polled
      Thread.sleep(millis);
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", stopped);
    }
  }
}
