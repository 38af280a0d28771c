package dev.mosey.policy.host;

/**
 * Decides how long a host can delay reporting a change. A report costs about as much CPU time as a
 * trivial task, so one report should cover many such tasks.
 */
final class ReportSlack {
  private ReportSlack() {}

  /** Returns the slack for a changed guest, in milliseconds. */
  static long of(Guest guest, HostTransition transition) {
    if (guest.phase() == Guest.Phase.ENDED) {
      return ofFreedSlot(transition.table);
    }
    boolean isNewBatchTask =
        guest.spec() != null
            && guest.spec().attached() == null
            && guest.incarnation() == 1
            && transition.now.epochMillis() - guest.arrivedAtMillis()
                < transition.table.settings.reportIntervalMillis();
    boolean isStarting =
        guest.phase() == Guest.Phase.QUEUED
            || guest.phase() == Guest.Phase.STARTING
            || guest.phase() == Guest.Phase.RUNNING;
    // A short task has exited by the time of the report, which then covers its whole run.
    return isNewBatchTask && isStarting ? Long.MAX_VALUE : 0;
  }

  /** Leaves half of the prefetched work to cover the round trip that brings more tasks. */
  static long ofFreedSlot(GuestTable table) {
    return table.prefetchQueue.queuedWorkMillis(table.capacity) / 2;
  }
}
