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
  private long lastCpuMillis = -1;
  private long idleSinceMillis;

  /**
   * Starts tracking at the given time.
   *
   * @param limitMillis the maximum idle time, or 0 for no limit
   */
  public IdleTracker(long limitMillis, long nowMillis) {
    this.limitMillis = limitMillis;
    this.idleSinceMillis = nowMillis;
  }

  /** Records that the program has produced output. */
  public void recordOutput(long nowMillis) {
    idleSinceMillis = nowMillis;
  }

  /**
   * Records a sample, and returns true if the idle limit has been reached.
   *
   * @param totalCpuMillis the program's total CPU time
   * @param wasRunnable false if the host was blocking the program
   */
  public boolean checkIdleLimit(long totalCpuMillis, boolean wasRunnable, long nowMillis) {
    if (totalCpuMillis != lastCpuMillis || !wasRunnable) {
      lastCpuMillis = totalCpuMillis;
      idleSinceMillis = nowMillis;
    }
    return limitMillis > 0 && nowMillis - idleSinceMillis >= limitMillis;
  }
}
