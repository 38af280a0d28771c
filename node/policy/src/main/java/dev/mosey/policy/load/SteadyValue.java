package dev.mosey.policy.load;

/**
 * Counts equal samples in a row. Smoothing is meant for noise; applied to a steady value, it hides
 * a free core for up to half a minute.
 */
public record SteadyValue(double value, int count) {
  /** The state before any sample. */
  public static final SteadyValue NONE = new SteadyValue(0, 0);

  private static final int STEADY_SAMPLES = 3;

  /** Returns the state after one more sample. */
  public SteadyValue withSample(double sample) {
    return new SteadyValue(sample, sample == value ? Math.min(STEADY_SAMPLES, count + 1) : 1);
  }

  /** Lowers a smoothed value to the steady one plus a margin, if the samples are steady. */
  public double limit(double smoothed, double margin) {
    return count < STEADY_SAMPLES ? smoothed : Math.min(smoothed, value + margin);
  }

  /** Applies {@link #limit(double, double)} to both loads. */
  public SmoothedLoads limit(SmoothedLoads loads, double margin) {
    return new SmoothedLoads(limit(loads.internal(), margin), limit(loads.exported(), margin));
  }
}
