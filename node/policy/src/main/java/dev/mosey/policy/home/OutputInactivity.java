package dev.mosey.policy.home;

import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;

/** For how long a task that runs has written nothing, where that is worth a word: it may hang. */
public final class OutputInactivity {
  /** Who has written before is expected to go on. */
  private static final long WROTE_MILLIS = 10 * 60_000L;

  /** Who never has may be one that writes files. */
  private static final long NEVER_MILLIS = 60 * 60_000L;

  private OutputInactivity() {}

  /**
   * How long; 0 = not worth a word.
   *
   * @param guest what its host reported last, by a clock that may differ from this one
   * @param sinceMillis since when it has been there, by this home's clock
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
