package dev.mosey.node.home;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Waits for a condition. */
public final class ConditionWait {
  private ConditionWait() {}

  /** Polls until the condition is true, and fails after 20 seconds. */
  public static void until(BooleanSupplier condition) {
    long deadline = System.nanoTime() + Duration.ofSeconds(20).toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadline) {
        throw new AssertionError("timed out waiting for the condition");
      }
      try {
        // sleeps because nothing signals the condition, so it must be polled
        Thread.sleep(5);
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }
  }
}
