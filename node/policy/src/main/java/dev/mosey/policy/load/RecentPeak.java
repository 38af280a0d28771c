package dev.mosey.policy.load;

/**
 * The last three samples of a load. Their maximum bounds a smoothed value, which would otherwise
 * hide a free core for half a minute after a high load has ended.
 */
public record RecentPeak(double newest, double middle, double oldest) {
  /** Returns the state after a steady load. */
  public static RecentPeak of(double sample) {
    return new RecentPeak(sample, sample, sample);
  }

  /** Returns the state after one more sample. */
  public RecentPeak withSample(double sample) {
    return new RecentPeak(sample, newest, middle);
  }

  /** Returns the highest of the samples. */
  public double value() {
    return Math.max(newest, Math.max(middle, oldest));
  }
}
