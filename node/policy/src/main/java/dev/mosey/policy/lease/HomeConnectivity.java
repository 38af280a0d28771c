package dev.mosey.policy.lease;

/**
 * Tracks whether a home is itself awake and connected, so that it does not blame its hosts for its
 * own absence. A wrong answer costs work or time, but never lets a task run twice. All times are on
 * the home's boot-time clock.
 */
public final class HomeConnectivity {
  /** After the home's return, hosts get this many timeouts to reconnect: 30 s by default. */
  private static final int GRACE_TIMEOUTS = 6;

  private static final long NEVER = Long.MIN_VALUE;

  private long lastTickMillis = NEVER;
  private long probingSinceMillis = NEVER;
  private long contactMillis = NEVER;
  private long wokeMillis = NEVER;
  private long isolatedMillis = NEVER;
  private long graceMillis;

  /** Returns an independent copy. */
  public HomeConnectivity copy() {
    HomeConnectivity copy = new HomeConnectivity();
    copy.lastTickMillis = lastTickMillis;
    copy.probingSinceMillis = probingSinceMillis;
    copy.contactMillis = contactMillis;
    copy.wokeMillis = wokeMillis;
    copy.isolatedMillis = isolatedMillis;
    copy.graceMillis = graceMillis;
    return copy;
  }

  /**
   * Records a timer tick.
   *
   * @param isProbing true while a remote host is overdue, and other machines should be answering
   * @param timeoutMillis the longest normal gap between ticks, and between replies
   */
  public void onTick(long nowMillis, boolean isProbing, long timeoutMillis) {
    graceMillis = GRACE_TIMEOUTS * timeoutMillis;
    if (lastTickMillis != NEVER && nowMillis - lastTickMillis > timeoutMillis) {
      wokeMillis = nowMillis;
    }
    lastTickMillis = nowMillis;
    if (!isProbing) {
      probingSinceMillis = NEVER;
    } else if (probingSinceMillis == NEVER) {
      probingSinceMillis = nowMillis;
    } else if (nowMillis - Math.max(probingSinceMillis, contactMillis) > timeoutMillis) {
      isolatedMillis = nowMillis;
    }
  }

  /** Records that another machine answered a request that was sent at this time. */
  public void recordContact(long sentMillis) {
    contactMillis = Math.max(contactMillis, sentMillis);
  }

  /** Returns the latest time at which the home is known to have been connected. */
  public long contactMillis() {
    return contactMillis;
  }

  /** True if no other machine was answering at the last tick. */
  public boolean isIsolated() {
    return isolatedMillis != NEVER && isolatedMillis == lastTickMillis;
  }

  /** Returns until when a host that last reported at this time is excused by the home's sleep. */
  public long wakeGraceEnd(long reportedMillis) {
    return graceEnd(wokeMillis, reportedMillis);
  }

  /** Returns until when such a host is excused by the home's isolation. */
  public long reconnectGraceEnd(long reportedMillis) {
    return graceEnd(isolatedMillis, reportedMillis);
  }

  /** Reports just after the return prove nothing: they may have been buffered since before it. */
  private long graceEnd(long returnMillis, long reportedMillis) {
    return reportedMillis <= returnMillis + graceMillis / GRACE_TIMEOUTS
        ? returnMillis + graceMillis
        : NEVER;
  }
}
