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
  private static final long POLL_MILLIS = 100;

  private ShutdownWaiter() {}

  /** Waits until the stage completes, fails or times out. Logs a failure or timeout. */
  static void waitFor(String description, CompletionStage<?> stage, Duration timeout) {
    waitFor(description, stage, timeout, () -> false);
  }

  /** Waits for the stage, but gives up early when {@code shouldAbort} returns true. */
  static void waitFor(
      String description, CompletionStage<?> stage, Duration timeout, BooleanSupplier shouldAbort) {
    CompletableFuture<?> future = stage.toCompletableFuture();
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    try {
      while (true) {
        try {
          future.get(POLL_MILLIS, TimeUnit.MILLISECONDS);
          return;
        } catch (TimeoutException e) {
          if (shouldAbort.getAsBoolean() || System.nanoTime() - deadlineNanos > 0) {
            LOG.warn("event=not-in-time what=\"{}\" bound={}", description, timeout);
            return;
          }
        }
      }
    } catch (ExecutionException e) {
      LOG.warn("event=failed what=\"{}\" reason=\"{}\"", description, e.getCause().getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
