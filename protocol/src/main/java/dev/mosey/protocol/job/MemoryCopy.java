package dev.mosey.protocol.job;

/**
 * The progress of a direct migration, which copies a task's memory while the task runs.
 *
 * @param target the node that receives the memory
 * @param round the number of the round, or 0 before the first; each sends what has changed during
 *     the one before
 * @param sentBytes how much of this round has been sent
 * @param expectedBytes the estimated size of this round
 * @param paused true once the task is stopped, so that the rest can be sent
 */
public record MemoryCopy(
    String target, int round, long sentBytes, long expectedBytes, boolean paused) {
  /** Creates the progress of a task that is still running. */
  public MemoryCopy(String target, int round, long sentBytes, long expectedBytes) {
    this(target, round, sentBytes, expectedBytes, /* paused= */ false);
  }

  /** Returns the progress after the last round. */
  public MemoryCopy afterRounds() {
    return new MemoryCopy(target, round, sentBytes, expectedBytes, /* paused= */ true);
  }
}
