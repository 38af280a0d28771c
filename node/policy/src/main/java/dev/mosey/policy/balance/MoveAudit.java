package dev.mosey.policy.balance;

import java.util.Locale;

/**
 * Compares moving averages of the predicted and realised gains of migrations. When realised gains
 * fall short, the audit raises the gain required for further migrations. The requirement drops
 * again when migrations pay off or as time passes. Pure and immutable.
 *
 * @param predictedSeconds the moving average of predicted gains
 * @param realisedSeconds the moving average of realised gains net of costs; may be negative
 * @param judged the number of migrations evaluated since the margin factor last changed
 * @param caution the multiplier for the required gain, from 1 to {@value #CAUTION_MOST}
 * @param sinceMillis when the margin factor last changed
 */
public record MoveAudit(
    double predictedSeconds,
    double realisedSeconds,
    long judged,
    double caution,
    long sinceMillis) {
  /** The upper bound of the margin factor. */
  public static final double CAUTION_MOST = 16;

  /** The state before any migration has been evaluated. */
  public static final MoveAudit TRUSTING = new MoveAudit(0, 0, 0, 1, 0);

  /** The weight of the newest sample in the moving averages. */
  private static final double NEWEST = 0.125;

  /** The number of samples required before the margin factor is adjusted. */
  private static final int JUDGED_LEAST = 8;

  /**
   * Migrations count as worthwhile if they realise at least this fraction of the predicted gain.
   */
  private static final double PAYS = 0.25;

  /**
   * The margin factor is halved after this long without a change, because the evidence is stale.
   */
  private static final long FORGET_MILLIS = 60_000;

  /**
   * Returns the state after one more evaluated migration.
   *
   * @param predicted the predicted gain in seconds
   * @param realised the actual gain minus the downtime, in seconds; may be negative
   */
  public MoveAudit judged(double predicted, double realised, long nowMillis) {
    double weight = Math.max(NEWEST, 1.0 / (judged + 1));
    double expected = predictedSeconds + weight * (predicted - predictedSeconds);
    double real = realisedSeconds + weight * (realised - realisedSeconds);
    if (judged + 1 < JUDGED_LEAST) {
      return new MoveAudit(expected, real, judged + 1, caution, sinceMillis);
    }
    double wanted = caution;
    if (real < PAYS * expected) {
      wanted = Math.min(CAUTION_MOST, caution * 2);
    } else if (real >= 2 * PAYS * expected) {
      wanted = Math.max(1, caution / 2);
    }
    if (wanted == caution) {
      return new MoveAudit(expected, real, judged + 1, caution, sinceMillis);
    }
    // Reset the sample count so that the same migrations do not change the factor again.
    return new MoveAudit(expected, real, 0, wanted, nowMillis);
  }

  /** Returns the state at the given time, halving a margin factor that has become stale. */
  public MoveAudit at(long nowMillis) {
    return caution > 1 && nowMillis - sinceMillis >= FORGET_MILLIS
        ? new MoveAudit(0, 0, 0, Math.max(1, caution / 2), nowMillis)
        : this;
  }

  /** Returns a one-line summary for users. */
  public String sentence() {
    if (caution > 1) {
      return String.format(
          Locale.ROOT,
          "recent migrations saved less than predicted (%.1f s of %.1f s on average), so the"
              + " required gain is %.0f times the usual one",
          realisedSeconds,
          predictedSeconds,
          caution);
    }
    return judged == 0
        ? "no migration has been evaluated yet"
        : String.format(
            Locale.ROOT,
            "migrations saved %.1f s on average (%.1f s predicted)",
            realisedSeconds,
            predictedSeconds);
  }
}
