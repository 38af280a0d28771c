package dev.mosey.node.boot;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Waits, with a timeout, for a step of the node's shutdown. */
final class ShutdownWaiter {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);
  private static final long LOOK_MILLIS = 100;

  private ShutdownWaiter() {}

  /** Waits until the stage completes, fails or times out. Logs a failure or timeout. */
  static void waitFor(String what, CompletionStage<?> stage, Duration bound) {
    waitFor(what, stage, bound, () -> false);
  }

  /** Waits for the stage, but gives up early when {@code impatient} returns true. */
  static void waitFor(
      String what, CompletionStage<?> stage, Duration bound, BooleanSupplier impatient) {
    CompletableFuture<?> awaited = stage.toCompletableFuture();
    long until = System.nanoTime() + bound.toNanos();
    try {
      while (true) {
        try {
          awaited.get(LOOK_MILLIS, TimeUnit.MILLISECONDS);
          return;
        } catch (TimeoutException notYet) {
          if (impatient.getAsBoolean() || System.nanoTime() - until > 0) {
            LOG.warn("event=not-in-time what=\"{}\" bound={}", what, bound);
            return;
          }
        }
      }
    } catch (ExecutionException failed) {
      LOG.warn("event=failed what=\"{}\" reason=\"{}\"", what, failed.getCause().getMessage());
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
  }
}
