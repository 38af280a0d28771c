package dev.mosey.policy.host;

/**
 * Tracks how long a program has used no CPU time and produced no output. The idle time resets
 * whenever a sample finds the program blocked, for example by a migration or by output
 * backpressure.
 *
 * <p>Not thread-safe.
 */
public final class IdleTracker {
  private final long limitMillis;
  private long cpuMillis = -1;
  private long sinceMillis;

  /**
   * Starts tracking at the given time.
   *
   * @param limitMillis the maximum idle time, or 0 for no limit
   */
  public IdleTracker(long limitMillis, long nowMillis) {
    this.limitMillis = limitMillis;
    this.sinceMillis = nowMillis;
  }

  /** Records that the program has produced output. */
  public void wrote(long nowMillis) {
    sinceMillis = nowMillis;
  }

  /**
   * Records a sample, and returns true if the idle limit has been reached.
   *
   * @param cpuMillisNow the program's total CPU time
   * @param couldWork false if the host was blocking the program
   */
  public boolean isOver(long cpuMillisNow, boolean couldWork, long nowMillis) {
    if (cpuMillisNow != cpuMillis || !couldWork) {
      cpuMillis = cpuMillisNow;
      sinceMillis = nowMillis;
    }
    return limitMillis > 0 && nowMillis - sinceMillis >= limitMillis;
  }
}
