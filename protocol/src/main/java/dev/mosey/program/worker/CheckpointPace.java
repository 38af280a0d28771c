package dev.mosey.program.worker;

/**
 * Computes the checkpoint interval that minimizes the sum of checkpoint overhead and the work
 * expected to be lost in machine failures. The checkpoint cost is a moving average in which the
 * newest sample has weight 0.5.
 *
 * <p>Source: J. T. Daly, "A higher order estimate of the optimum checkpoint interval for restart
 * dumps", Future Generation Computer Systems 22 (2006), equation 37; its first term is J. W.
 * Young's, "A first order approximation to the optimum checkpoint interval", Communications of the
 * ACM 17 (1974).
 *
 * <p>Not thread-safe.
 */
public final class CheckpointPace {
  private static final double NANOS_PER_MILLI = 1e6;

  private final double minIntervalNanos;
  private final double mtbfNanos;
  private double costNanos = -1;

  /**
   * Creates an instance without cost samples.
   *
   * @param minIntervalMillis the minimum and initial interval; 0 disables checkpoints
   * @param mtbfMillis the mean time between machine failures; 0 always selects the minimum interval
   */
  public CheckpointPace(long minIntervalMillis, long mtbfMillis) {
    this.minIntervalNanos = minIntervalMillis * NANOS_PER_MILLI;
    this.mtbfNanos = mtbfMillis * NANOS_PER_MILLI;
  }

  /** True if periodic checkpoints are enabled. */
  public boolean isOn() {
    return minIntervalNanos > 0;
  }

  /** Records how long a checkpoint paused the program. */
  public void took(long nanos) {
    costNanos = costNanos < 0 ? nanos : (costNanos + nanos) / 2;
  }

  /** Returns the time from the end of one checkpoint to the start of the next. */
  public long intervalNanos() {
    boolean canEstimate = costNanos >= 0 && mtbfNanos > 0;
    return (long)
        (canEstimate
            ? Math.max(minIntervalNanos, optimalInterval(costNanos, mtbfNanos))
            : minIntervalNanos);
  }

  /**
   * Computes Daly's estimate. All times are in the same unit.
   *
   * @param cost the duration of a checkpoint; not negative
   * @param mtbf the mean time between failures; positive
   * @return the work time between checkpoints, which equals {@code mtbf} if a checkpoint costs at
   *     least twice that
   */
  static double optimalInterval(double cost, double mtbf) {
    if (cost >= 2 * mtbf) {
      return mtbf;
    }
    double ratio = cost / (2 * mtbf);
    return Math.sqrt(2 * cost * mtbf) * (1 + Math.sqrt(ratio) / 3 + ratio / 9) - cost;
  }
}
