package dev.mosey.policy.balance;

/**
 * Tracks the realised gain of one migration on the source node. Compares the target's slowdown with
 * the slowdown that the source would have if its tasks had stayed: each second on the target is
 * worth (source slowdown / target slowdown) seconds on the source. The downtime is subtracted. Pure
 * and immutable.
 *
 * @param predictedSeconds the predicted gain
 * @param expectedMillis the expected run time on the target: the assumed remaining time minus the
 *     gain
 * @param downtimeSeconds the task's downtime
 * @param migratedAtMillis when the migration completed
 * @param sampledAtMillis the time of the last load sample
 * @param savedSeconds the gain up to the last sample, before subtracting the downtime; may be
 *     negative
 */
public record MoveGain(
    double predictedSeconds,
    double expectedMillis,
    double downtimeSeconds,
    long migratedAtMillis,
    long sampledAtMillis,
    double savedSeconds) {
  /** The maximum observation time. The gain up to this point is taken as representative. */
  public static final long OBSERVATION_MILLIS_MAX = 600_000;

  private static final double EXPECTED_MILLIS_MIN = 1_000;

  /**
   * The outcome of a migration.
   *
   * @param predictedSeconds the predicted gain for the observed period, or the full prediction if
   *     the task finished early
   * @param realisedSeconds the actual gain in that period minus the downtime; may be negative
   * @param observedSeconds how long the task was observed on the target
   */
  public record Evaluation(
      double predictedSeconds, double realisedSeconds, double observedSeconds) {}

  /**
   * Starts tracking a migration that has just completed.
   *
   * @param remainingSeconds the remaining run time on the source that the policy assumed
   */
  public static MoveGain start(
      double predictedSeconds, double remainingSeconds, double downtimeSeconds, long nowMillis) {
    double runMillis = (remainingSeconds - predictedSeconds) * 1_000;
    return new MoveGain(
        predictedSeconds,
        Math.max(EXPECTED_MILLIS_MIN, runMillis),
        downtimeSeconds,
        nowMillis,
        nowMillis,
        0);
  }

  /**
   * Returns a copy that includes the gain since the last sample.
   *
   * @param sourceSlowdown the seconds that one second of work would take on the source; positive
   * @param targetSlowdown the seconds that one second of work takes on the target; positive
   */
  public MoveGain withSample(double sourceSlowdown, double targetSlowdown, long nowMillis) {
    double seconds = Math.max(0, nowMillis - sampledAtMillis) / 1_000.0;
    return new MoveGain(
        predictedSeconds,
        expectedMillis,
        downtimeSeconds,
        migratedAtMillis,
        nowMillis,
        savedSeconds + seconds * (sourceSlowdown / targetSlowdown - 1));
  }

  /** True once the expected run time or the maximum observation time has elapsed. */
  public boolean isDue(long nowMillis) {
    return nowMillis - migratedAtMillis >= Math.min(expectedMillis, OBSERVATION_MILLIS_MAX);
  }

  /** Evaluates a task that still runs on the target against the prorated prediction. */
  public Evaluation evaluateRunning() {
    double observedMillis = sampledAtMillis - migratedAtMillis;
    double fraction = Math.min(1, observedMillis / expectedMillis);
    return new Evaluation(
        predictedSeconds * fraction, savedSeconds - downtimeSeconds, observedMillis / 1_000);
  }

  /**
   * Evaluates a task that finished or left the target at the given time against the full
   * prediction.
   */
  public Evaluation evaluateFinished(long atMillis) {
    double observedMillis = Math.max(1, sampledAtMillis - migratedAtMillis);
    double residentMillis = Math.clamp((double) (atMillis - migratedAtMillis), 0, observedMillis);
    return new Evaluation(
        predictedSeconds,
        savedSeconds * residentMillis / observedMillis - downtimeSeconds,
        residentMillis / 1_000);
  }
}
