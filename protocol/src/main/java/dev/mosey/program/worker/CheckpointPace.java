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

  private final double leastNanos;
  private final double lossNanos;
  private double costNanos = -1;

  /**
   * Creates an instance without cost samples.
   *
   * @param leastMillis the minimum and initial interval; 0 disables checkpoints
   * @param lossMillis the mean time between machine failures; 0 always selects the minimum interval
   */
  public CheckpointPace(long leastMillis, long lossMillis) {
    this.leastNanos = leastMillis * NANOS_PER_MILLI;
    this.lossNanos = lossMillis * NANOS_PER_MILLI;
  }

  /** True if periodic checkpoints are enabled. */
  public boolean isOn() {
    return leastNanos > 0;
  }

  /** Records how long a checkpoint paused the program. */
  public void took(long nanos) {
    costNanos = costNanos < 0 ? nanos : (costNanos + nanos) / 2;
  }

  /** Returns the time from the end of one checkpoint to the start of the next. */
  public long intervalNanos() {
    boolean known = costNanos >= 0 && lossNanos > 0;
    return (long) (known ? Math.max(leastNanos, optimum(costNanos, lossNanos)) : leastNanos);
  }

  /**
   * Computes Daly's estimate. All times are in the same unit.
   *
   * @param cost the duration of a checkpoint; not negative
   * @param loss the mean time between failures; positive
   * @return the work time between checkpoints, which equals {@code loss} if a checkpoint costs at
   *     least twice that
   */
  static double optimum(double cost, double loss) {
    if (cost >= 2 * loss) {
      return loss;
    }
    double part = cost / (2 * loss);
    return Math.sqrt(2 * cost * loss) * (1 + Math.sqrt(part) / 3 + part / 9) - cost;
  }
}
