package dev.mosey.policy.host;

/**
 * For how long a program has neither computed nor written. It is looked at from time to time; who
 * can't work at a look, because it stands still for a move or its home takes no output, was not
 * idle until then. Not for several threads.
 */
public final class IdleTracker {
  private final long limitMillis;
  private long cpuMillis = -1;
  private long sinceMillis;

  /**
   * It begins now.
   *
   * @param limitMillis how long it may be idle; 0 = for ever
   */
  public IdleTracker(long limitMillis, long nowMillis) {
    this.limitMillis = limitMillis;
    this.sinceMillis = nowMillis;
  }

  /** It has written. */
  public void wrote(long nowMillis) {
    sinceMillis = nowMillis;
  }

  /**
   * Whether it has been idle for too long.
   *
   * @param cpuMillisNow processor time that it has used in all
   * @param couldWork whether nothing kept it from working
   */
  public boolean isOver(long cpuMillisNow, boolean couldWork, long nowMillis) {
    if (cpuMillisNow != cpuMillis || !couldWork) {
      cpuMillis = cpuMillisNow;
      sinceMillis = nowMillis;
    }
    return limitMillis > 0 && nowMillis - sinceMillis >= limitMillis;
  }
}
