package dev.mosey.node.query;

import dev.mosey.node.home.Home;
import dev.mosey.protocol.id.ProcessId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.NullUnmarked;

/**
 * Waits for a task to reach a condition. A task of the local home is queried again whenever the
 * home reports a change. A task of another home is polled at a quarter of the time waited so far,
 * so that quick changes are seen promptly and long waits are cheap.
 */
@NullUnmarked
public final class ProcessFollower {
  private static final long POLL_MIN_NANOS = Duration.ofMillis(4).toNanos();
  private static final long POLL_MAX_NANOS = Duration.ofMillis(100).toNanos();
  private static final int QUERY_BURST = 16;

  /** Catches changes caused only by the passage of time, such as a host becoming unreachable. */
  private static final long RECHECK_NANOS = Duration.ofSeconds(2).toNanos();

  private final ActorQueries queries;

  public ProcessFollower(ActorQueries queries) {
    this.queries = queries;
  }

  /**
   * Repeats the query until its result satisfies the condition or the deadline passes, and returns
   * the last result. {@code deadlineNanos} is a {@link System#nanoTime} value.
   */
  public <T> CompletableFuture<T> await(
      ProcessId processId,
      Supplier<CompletableFuture<T>> query,
      Predicate<T> condition,
      long deadlineNanos) {
    return await(
        processId, query, condition, deadlineNanos, System.nanoTime(), /* queryCount= */ 0);
  }

  private <T> CompletableFuture<T> await(
      ProcessId processId,
      Supplier<CompletableFuture<T>> query,
      Predicate<T> condition,
      long deadlineNanos,
      long startNanos,
      int queryCount) {
    // Subscribe before querying, so that a change in between is not missed.
    CompletableFuture<Void> nextChange = new CompletableFuture<>();
    queries.actors().home().tell(new Home.NextChange(processId, nextChange));
    return query
        .get()
        .whenComplete((result, failure) -> unsubscribeIf(failure != null, nextChange))
        .thenCompose(result -> {
          long remainingNanos = deadlineNanos - System.nanoTime();
          boolean isDone = condition.test(result) || remainingNanos <= 0;
          unsubscribeIf(isDone, nextChange);
          if (isDone) {
            return CompletableFuture.completedFuture(result);
          }
          return nextChange
              .completeOnTimeout(
                  null, Math.min(remainingNanos, RECHECK_NANOS), TimeUnit.NANOSECONDS)
              .handle((ignored, notLocal) -> notLocal != null || isBusy(queryCount, startNanos))
              .thenCompose(shouldPoll ->
                  shouldPoll
                      ? backOff(System.nanoTime() - startNanos)
                      : CompletableFuture.<Void>completedFuture(null))
              .thenComposeAsync(ignored ->
                  await(processId, query, condition, deadlineNanos, startNanos, queryCount + 1));
        });
  }

  /** True if changes arrive faster than polls would, as in an array of short tasks. */
  private static boolean isBusy(int queryCount, long startNanos) {
    return queryCount > QUERY_BURST + (System.nanoTime() - startNanos) / POLL_MAX_NANOS;
  }

  private static void unsubscribeIf(boolean isDone, CompletableFuture<Void> nextChange) {
    if (isDone) {
      nextChange.complete(null);
    }
  }

  private static CompletableFuture<Void> backOff(long waitedNanos) {
    long delayNanos = Math.clamp(waitedNanos / 4, POLL_MIN_NANOS, POLL_MAX_NANOS);
    return new CompletableFuture<Void>().completeOnTimeout(null, delayNanos, TimeUnit.NANOSECONDS);
  }
}
