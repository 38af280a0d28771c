package dev.mosey.policy.home;

import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;

/** Detects running tasks that have produced no output for so long that they may be hung. */
public final class OutputInactivity {
  /** The threshold for a task that has produced output before. */
  private static final long WROTE_MILLIS = 10 * 60_000L;

  /**
   * The threshold for a task that has never produced output. It is longer, because such a task may
   * only write files.
   */
  private static final long NEVER_MILLIS = 60 * 60_000L;

  private OutputInactivity() {}

  /**
   * Returns the time since the task's last output, or 0 if that is below the threshold.
   *
   * @param guest the latest report, whose timestamps use the host's clock
   * @param sinceMillis when the task arrived on the host, on the home's clock
   */
  public static long millis(Report.Guest guest, long sinceMillis, long nowMillis) {
    boolean runs =
        guest != null
            && guest.state() instanceof GuestState.Running running
            && running.startedAtMillis() > 0
            && !running.frozen();
    if (!runs) {
      return 0;
    }
    long startedAt = ((GuestState.Running) guest.state()).startedAtMillis();
    boolean wrote = guest.wroteAtMillis() > 0;
    long last = sinceMillis + (wrote ? Math.max(0, guest.wroteAtMillis() - startedAt) : 0);
    long silent = nowMillis - last;
    return silent >= (wrote ? WROTE_MILLIS : NEVER_MILLIS) ? silent : 0;
  }
}
