package dev.mosey.policy.balance;

import java.util.Locale;

/**
 * Compares moving averages of the predicted and realised gains of migrations. When realised gains
 * fall short, the audit raises the gain required for further migrations. The requirement drops
 * again when migrations pay off or as time passes. Pure and immutable.
 *
 * @param predictedSeconds the moving average of predicted gains
 * @param realisedSeconds the moving average of realised gains net of costs; may be negative
 * @param sampleCount the number of migrations evaluated since the margin factor last changed
 * @param marginFactor the multiplier for the required gain, from 1 to {@value #MARGIN_FACTOR_MAX}
 * @param changedAtMillis when the margin factor last changed
 */
public record MoveAudit(
    double predictedSeconds,
    double realisedSeconds,
    long sampleCount,
    double marginFactor,
    long changedAtMillis) {
  /** The upper bound of the margin factor. */
  public static final double MARGIN_FACTOR_MAX = 16;

  /** The state before any migration has been evaluated. */
  public static final MoveAudit INITIAL = new MoveAudit(0, 0, 0, 1, 0);

  /** The weight of the newest sample in the moving averages. */
  private static final double SMOOTHING_FACTOR = 0.125;

  /** The number of samples required before the margin factor is adjusted. */
  private static final int SAMPLES_MIN = 8;

  /**
   * Migrations count as worthwhile if they realise at least this fraction of the predicted gain.
   */
  private static final double REALISED_FRACTION_MIN = 0.25;

  /**
   * The margin factor is halved after this long without a change, because the evidence is stale.
   */
  private static final long DECAY_MILLIS = 60_000;

  /**
   * Returns the state after one more evaluated migration.
   *
   * @param predictedGain the predicted gain in seconds
   * @param realisedGain the actual gain minus the downtime, in seconds; may be negative
   */
  public MoveAudit withSample(double predictedGain, double realisedGain, long nowMillis) {
    double weight = Math.max(SMOOTHING_FACTOR, 1.0 / (sampleCount + 1));
    double predictedMean = predictedSeconds + weight * (predictedGain - predictedSeconds);
    double realisedMean = realisedSeconds + weight * (realisedGain - realisedSeconds);
    if (sampleCount + 1 < SAMPLES_MIN) {
      return new MoveAudit(
          predictedMean, realisedMean, sampleCount + 1, marginFactor, changedAtMillis);
    }
    double newFactor = marginFactor;
    if (realisedMean < REALISED_FRACTION_MIN * predictedMean) {
      newFactor = Math.min(MARGIN_FACTOR_MAX, marginFactor * 2);
    } else if (realisedMean >= 2 * REALISED_FRACTION_MIN * predictedMean) {
      newFactor = Math.max(1, marginFactor / 2);
    }
    if (newFactor == marginFactor) {
      return new MoveAudit(
          predictedMean, realisedMean, sampleCount + 1, marginFactor, changedAtMillis);
    }
    // Reset the sample count so that the same migrations do not change the factor again.
    return new MoveAudit(predictedMean, realisedMean, 0, newFactor, nowMillis);
  }

  /** Returns the state at the given time, halving a margin factor that has become stale. */
  public MoveAudit decay(long nowMillis) {
    return marginFactor > 1 && nowMillis - changedAtMillis >= DECAY_MILLIS
        ? new MoveAudit(0, 0, 0, Math.max(1, marginFactor / 2), nowMillis)
        : this;
  }

  /** Returns a one-line summary for users. */
  public String summary() {
    if (marginFactor > 1) {
      return String.format(
          Locale.ROOT,
          "recent migrations saved less than predicted (%.1f s of %.1f s on average), so the"
              + " required gain is %.0f times the usual one",
          realisedSeconds,
          predictedSeconds,
          marginFactor);
    }
    return sampleCount == 0
        ? "no migration has been evaluated yet"
        : String.format(
            Locale.ROOT,
            "migrations saved %.1f s on average (%.1f s predicted)",
            realisedSeconds,
            predictedSeconds);
  }
}
