package dev.mosey.testkit;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Polls for conditions that depend on other processes. */
public final class Await {
  private static final long POLL_MILLIS_MIN = 10;

  /**
   * The polling interval grows up to this limit, because frequent polling takes CPU time from the
   * awaited process.
   */
  private static final long POLL_MILLIS_MAX = 200;

  private Await() {}

  /**
   * Waits until the condition holds. On timeout, fails with the description and the observed state.
   */
  public static void until(
      Duration timeout,
      String description,
      BooleanSupplier condition,
      Supplier<String> observedState) {
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    long pollMillis = POLL_MILLIS_MIN;
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - deadlineNanos > 0) {
        throw new AssertionError(
            "timed out after "
                + timeout.toSeconds()
                + " s: "
                + description
                + "; observed: "
                + observedState.get());
      }
      pause(pollMillis);
      pollMillis = Math.min(POLL_MILLIS_MAX, pollMillis + pollMillis / 2);
    }
  }

  /** Waits until the condition holds. On timeout, fails with the description. */
  public static void until(Duration timeout, String description, BooleanSupplier condition) {
    until(timeout, description, condition, () -> "the condition is false");
  }

  private static void pause(long millis) {
    try {
      // sleeps because the state of another process can only be polled
      Thread.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }
}
