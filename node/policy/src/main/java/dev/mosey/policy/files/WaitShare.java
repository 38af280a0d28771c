package dev.mosey.policy.files;

/** Decides whether a task has recently spent most of its time waiting for its home's files. */
public final class WaitShare {
  private static final long WINDOW_MILLIS = 5_000;

  /** A longer wait is an outage, during which the task cannot migrate. */
  private static final long OUTAGE_MILLIS = 1_000;

  private long startMillis = Long.MIN_VALUE;
  private long waitedAtStartMillis;
  private boolean isMostlyWaiting;

  /**
   * Records a sample from the task's mount.
   *
   * @param waitedMillis the total duration of all completed requests
   * @param blockedMillis the age of the oldest outstanding request
   */
  public void add(long waitedMillis, long blockedMillis, long nowMillis) {
    boolean isWindowInvalid = startMillis == Long.MIN_VALUE || blockedMillis >= OUTAGE_MILLIS;
    if (isWindowInvalid || nowMillis - startMillis >= WINDOW_MILLIS) {
      isMostlyWaiting =
          !isWindowInvalid && 2 * (waitedMillis - waitedAtStartMillis) > nowMillis - startMillis;
      startMillis = blockedMillis >= OUTAGE_MILLIS ? Long.MIN_VALUE : nowMillis;
      waitedAtStartMillis = waitedMillis;
    }
  }

  /** Returns whether the task waited for more than half of the last complete window. */
  public boolean isMostlyWaiting() {
    return isMostlyWaiting;
  }
}
