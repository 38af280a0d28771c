package dev.mosey.policy.checkpoint;

import java.util.concurrent.TimeUnit;

/**
 * Limits the average rate at which periodic checkpoints write to one disk, with a token bucket. A
 * task may use the balance in proportion to the time since its last checkpoint. As the balance
 * falls, the tasks that write most therefore wait longest, and converge on equal shares.
 *
 * <p>Not thread-safe.
 */
public final class WriteBudget {
  private static final double DAY_NANOS = TimeUnit.DAYS.toNanos(1);

  /**
   * After this time, a task may use the whole balance. A shorter time lets large tasks overdraw it.
   */
  private static final double WHOLE_BALANCE_NANOS = TimeUnit.HOURS.toNanos(4);

  /** The part of a day's budget that can be saved up. */
  private static final double SAVED_FRACTION_MAX = 0.5;

  private final double bytesPerDay;
  private double balanceBytes;
  private long updatedAtNanos;

  /** Creates a budget with the largest balance. */
  public WriteBudget(long bytesPerDay, long nowNanos) {
    this.bytesPerDay = (double) bytesPerDay;
    this.balanceBytes = this.bytesPerDay * SAVED_FRACTION_MAX;
    this.updatedAtNanos = nowNanos;
  }

  /** Returns the unused budget, or 0 while earlier writes still exceed it. */
  public long balanceBytes(long nowNanos) {
    refill(nowNanos);
    return (long) Math.max(0, balanceBytes);
  }

  /** Records a write, which may exceed the balance. */
  public void charge(long bytes, long nowNanos) {
    refill(nowNanos);
    balanceBytes -= (double) bytes;
  }

  private void refill(long nowNanos) {
    double earnedBytes = bytesPerDay * (double) (nowNanos - updatedAtNanos) / DAY_NANOS;
    balanceBytes = Math.min(bytesPerDay * SAVED_FRACTION_MAX, balanceBytes + earnedBytes);
    updatedAtNanos = nowNanos;
  }

  /** True if a task whose last checkpoint is this old may write this much. */
  public static boolean permits(long balanceBytes, long bytes, long ageNanos) {
    return (double) bytes < (double) balanceBytes * ((double) ageNanos / WHOLE_BALANCE_NANOS);
  }
}
