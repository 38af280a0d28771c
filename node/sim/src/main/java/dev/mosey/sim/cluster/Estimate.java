package dev.mosey.sim.cluster;

import java.util.List;
import java.util.Locale;

/**
 * The mean of independent runs, with a confidence interval.
 *
 * @param halfWidth the half-width of the 95 % interval, from Student's t-distribution
 */
public record Estimate(double mean, double halfWidth) {
  /** The 97.5 % quantiles of the t-distribution for 1 to 30 degrees of freedom. */
  private static final double[] T_QUANTILES = {
    12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228, 2.201, 2.179, 2.160,
    2.145, 2.131, 2.120, 2.110, 2.101, 2.093, 2.086, 2.080, 2.074, 2.069, 2.064, 2.060, 2.056,
    2.052, 2.048, 2.045, 2.042
  };

  private static final double NORMAL_QUANTILE = 1.96;

  /**
   * Estimates the mean. With fewer than two values, the half-width is unknown and reported as 0.
   */
  public static Estimate of(List<Double> values) {
    int count = values.size();
    double mean = values.stream().mapToDouble(Double::doubleValue).average().orElse(0);
    if (count < 2) {
      return new Estimate(mean, 0);
    }
    double sumOfSquares =
        values.stream().mapToDouble(value -> (value - mean) * (value - mean)).sum();
    double quantile = count - 1 <= T_QUANTILES.length ? T_QUANTILES[count - 2] : NORMAL_QUANTILE;
    return new Estimate(mean, quantile * Math.sqrt(sumOfSquares / (count - 1) / count));
  }

  /** Formats the half-width with three decimals. */
  public String halfWidthText() {
    return String.format(Locale.ROOT, "%.3f", halfWidth);
  }
}
