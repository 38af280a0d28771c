package dev.mosey.policy.home;

import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;

/** Detects running tasks that have produced no output for so long that they may be hung. */
public final class OutputInactivity {
  /** The threshold for a task that has produced output before. */
  private static final long AFTER_OUTPUT_THRESHOLD_MILLIS = 10 * 60_000L;

  /**
   * The threshold for a task that has never produced output. It is longer, because such a task may
   * only write files.
   */
  private static final long NO_OUTPUT_THRESHOLD_MILLIS = 60 * 60_000L;

  private OutputInactivity() {}

  /**
   * Returns the time since the task's last output, or 0 if that is below the threshold.
   *
   * @param guest the latest report, whose timestamps use the host's clock
   * @param sinceMillis when the task arrived on the host, on the home's clock
   */
  public static long inactiveMillis(Report.Guest guest, long sinceMillis, long nowMillis) {
    boolean isRunning =
        guest != null
            && guest.state() instanceof GuestState.Running running
            && running.startedAtMillis() > 0
            && !running.frozen();
    if (!isRunning) {
      return 0;
    }
    long startedAt = ((GuestState.Running) guest.state()).startedAtMillis();
    boolean hasOutput = guest.wroteAtMillis() > 0;
    long lastOutputMillis =
        sinceMillis + (hasOutput ? Math.max(0, guest.wroteAtMillis() - startedAt) : 0);
    long inactiveMillis = nowMillis - lastOutputMillis;
    return inactiveMillis
            >= (hasOutput ? AFTER_OUTPUT_THRESHOLD_MILLIS : NO_OUTPUT_THRESHOLD_MILLIS)
        ? inactiveMillis
        : 0;
  }
}
