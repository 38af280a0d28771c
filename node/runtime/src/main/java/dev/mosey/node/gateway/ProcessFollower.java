package dev.mosey.node.gateway;

import dev.mosey.node.home.Home;
import dev.mosey.protocol.id.ProcessId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Waits for a task to reach a condition. A task of the local home is queried again whenever the
 * home reports a change. A task of another home is polled at a quarter of the time waited so far,
 * so that quick changes are seen promptly and long waits are cheap.
 */
final class ProcessFollower {
  private static final long PAUSE_LEAST_NANOS = Duration.ofMillis(4).toNanos();
  private static final long PAUSE_MOST_NANOS = Duration.ofMillis(100).toNanos();

  /** Catches changes caused only by the passage of time, such as a host becoming unreachable. */
  private static final long LOOK_AGAIN_NANOS = Duration.ofSeconds(2).toNanos();

  private final ActorQueries asking;

  ProcessFollower(ActorQueries asking) {
    this.asking = asking;
  }

  /**
   * Repeats the query until its result satisfies the condition or the deadline passes, and returns
   * the last result. {@code deadline} is a {@link System#nanoTime} value.
   */
  <T> CompletableFuture<T> until(
      ProcessId process,
      Supplier<CompletableFuture<T>> question,
      Predicate<T> wanted,
      long deadline) {
    return until(process, question, wanted, deadline, System.nanoTime());
  }

  private <T> CompletableFuture<T> until(
      ProcessId process,
      Supplier<CompletableFuture<T>> question,
      Predicate<T> wanted,
      long deadline,
      long begun) {
    // Subscribe before querying, so that a change in between is not missed.
    CompletableFuture<Void> changed = new CompletableFuture<>();
    asking.actors().home().tell(new Home.NextChange(process, changed));
    return question
        .get()
        .whenComplete((answer, failure) -> stopIf(failure != null, changed))
        .thenCompose(
            answer -> {
              long left = deadline - System.nanoTime();
              boolean over = wanted.test(answer) || left <= 0;
              stopIf(over, changed);
              if (over) {
                return CompletableFuture.completedFuture(answer);
              }
              return changed
                  .completeOnTimeout(null, Math.min(left, LOOK_AGAIN_NANOS), TimeUnit.NANOSECONDS)
                  .exceptionallyCompose(elsewhere -> pause(System.nanoTime() - begun))
                  .thenComposeAsync(now -> until(process, question, wanted, deadline, begun));
            });
  }

  private static void stopIf(boolean over, CompletableFuture<Void> changed) {
    if (over) {
      changed.complete(null);
    }
  }

  private static CompletableFuture<Void> pause(long waitedNanos) {
    long next = Math.clamp(waitedNanos / 4, PAUSE_LEAST_NANOS, PAUSE_MOST_NANOS);
    return new CompletableFuture<Void>().completeOnTimeout(null, next, TimeUnit.NANOSECONDS);
  }
}
