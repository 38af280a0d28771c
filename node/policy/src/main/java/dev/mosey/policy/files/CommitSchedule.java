package dev.mosey.policy.files;

/** Decides when a host asks the home to commit one task's changes to its disk. */
public final class CommitSchedule {
  /** The default commit interval of ext4, so that a log file causes few additional flushes. */
  private static final long INTERVAL_MILLIS = 5_000;

  private static final long BATCH_BYTES = 8 << 20;

  /** After a burst, urgent commits keep the home's disk busy for a quarter of the time. */
  private static final int DUTY_CYCLE_DIVISOR = 4;

  private static final long BURST_MILLIS = 500;

  private long budgetRestoredMillis;

  /** Creates the schedule of a task that has not committed yet. */
  public CommitSchedule() {}

  /**
   * Returns whether to start a commit.
   *
   * @param isUrgent whether a crash of the home would restart the task
   * @param bytes written since the last commit
   * @param ageMillis of the oldest uncommitted change
   */
  public boolean isDue(boolean isUrgent, long bytes, long ageMillis, long nowMillis) {
    return bytes >= BATCH_BYTES
        || ageMillis >= INTERVAL_MILLIS
        || (isUrgent && budgetRestoredMillis - nowMillis <= BURST_MILLIS);
  }

  /** Charges a commit's duration. The charge is capped, because it may include an outage. */
  public void onCommitted(long startMillis, long nowMillis) {
    budgetRestoredMillis =
        Math.min(
            nowMillis + 2 * BURST_MILLIS,
            Math.max(budgetRestoredMillis, startMillis)
                + DUTY_CYCLE_DIVISOR * (nowMillis - startMillis));
  }
}
