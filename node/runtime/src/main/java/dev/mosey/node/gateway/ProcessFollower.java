package dev.mosey.node.gateway;

import dev.mosey.node.home.Home;
import dev.mosey.protocol.id.ProcessId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Waits for what becomes of a process: asks again when its home, which is this node, says that it
 * has changed. What other homes have is asked for again and again: after a quarter of the time that
 * it has waited, so that what comes at once is answered at once, and what takes long costs little.
 */
final class ProcessFollower {
  private static final long PAUSE_LEAST_NANOS = Duration.ofMillis(4).toNanos();
  private static final long PAUSE_MOST_NANOS = Duration.ofMillis(100).toNanos();

  /** For what changes with time alone, like a host that is silent. */
  private static final long LOOK_AGAIN_NANOS = Duration.ofSeconds(2).toNanos();

  private final ActorQueries asking;

  ProcessFollower(ActorQueries asking) {
    this.asking = asking;
  }

  /**
   * Asks until the answer is wanted or the deadline has passed, and gives the last answer; {@code
   * deadline} on the JVM's monotonic clock.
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
    // Before the question: else a change between the two would go unnoticed.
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
