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
 * @param pauseSeconds the task's downtime
 * @param sinceMillis when the migration completed
 * @param seenMillis the time of the last load sample
 * @param savedSeconds the gain up to the last sample, before subtracting the downtime; may be
 *     negative
 */
public record MoveGain(
    double predictedSeconds,
    double expectedMillis,
    double pauseSeconds,
    long sinceMillis,
    long seenMillis,
    double savedSeconds) {
  /** The maximum observation time. The gain up to this point is taken as representative. */
  public static final long WATCHED_MILLIS_MAX = 600_000;

  private static final double EXPECTED_MILLIS_LEAST = 1_000;

  /**
   * The outcome of a migration.
   *
   * @param predictedSeconds the predicted gain for the observed period, or the full prediction if
   *     the task finished early
   * @param realisedSeconds the actual gain in that period minus the downtime; may be negative
   * @param watchedSeconds how long the task was observed on the target
   */
  public record Verdict(double predictedSeconds, double realisedSeconds, double watchedSeconds) {}

  /**
   * Starts tracking a migration that has just completed.
   *
   * @param remainingSeconds the remaining run time on the source that the policy assumed
   */
  public static MoveGain made(
      double predictedSeconds, double remainingSeconds, double pauseSeconds, long nowMillis) {
    double expected = (remainingSeconds - predictedSeconds) * 1_000;
    return new MoveGain(
        predictedSeconds,
        Math.max(EXPECTED_MILLIS_LEAST, expected),
        pauseSeconds,
        nowMillis,
        nowMillis,
        0);
  }

  /**
   * Returns a copy that includes the gain since the last sample.
   *
   * @param here the seconds that one second of work would take on the source; positive
   * @param there the seconds that one second of work takes on the target; positive
   */
  public MoveGain seen(double here, double there, long nowMillis) {
    double seconds = Math.max(0, nowMillis - seenMillis) / 1_000.0;
    return new MoveGain(
        predictedSeconds,
        expectedMillis,
        pauseSeconds,
        sinceMillis,
        nowMillis,
        savedSeconds + seconds * (here / there - 1));
  }

  /** True once the expected run time or the maximum observation time has elapsed. */
  public boolean due(long nowMillis) {
    return nowMillis - sinceMillis >= Math.min(expectedMillis, WATCHED_MILLIS_MAX);
  }

  /** Evaluates a task that still runs on the target against the prorated prediction. */
  public Verdict judged() {
    double watched = seenMillis - sinceMillis;
    double part = Math.min(1, watched / expectedMillis);
    return new Verdict(predictedSeconds * part, savedSeconds - pauseSeconds, watched / 1_000);
  }

  /**
   * Evaluates a task that finished or left the target at the given time against the full
   * prediction.
   */
  public Verdict ended(long atMillis) {
    double seen = Math.max(1, seenMillis - sinceMillis);
    double stayed = Math.clamp((double) (atMillis - sinceMillis), 0, seen);
    return new Verdict(
        predictedSeconds, savedSeconds * stayed / seen - pauseSeconds, stayed / 1_000);
  }
}
