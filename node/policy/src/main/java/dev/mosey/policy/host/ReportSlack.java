package dev.mosey.policy.host;

/**
 * Decides how long a host can delay reporting a change. A report costs about as much CPU time as a
 * trivial task, so one report should cover many such tasks.
 */
final class ReportSlack {
  private static final long OFFER_SLACK_MILLIS_MIN = 25;

  /** The queued work that keeps the slots busy while the home answers an offer. */
  private static final long REFILL_MILLIS = 75;

  private ReportSlack() {}

  /** Returns the slack for a changed guest, in milliseconds. */
  static long of(Guest guest, HostTransition transition) {
    if (guest.spec() != null && guest.spec().options().layout() != null) {
      return 0; // The task's other nodes wait for this report.
    }
    if (guest.phase() == Guest.Phase.ENDED || guest.phase() == Guest.Phase.DRAINING) {
      // The first exit after the queue has drained flushes the delayed ones.
      return transition.table.hasBacklog() ? Long.MAX_VALUE : 0;
    }
    boolean isNewBatchTask =
        guest.spec() != null
            && guest.spec().attached() == null
            && guest.incarnation() == 1
            && (transition.table.hasBacklog()
                || transition.now.epochMillis() - guest.arrivedAtMillis()
                    < transition.table.settings.reportIntervalMillis());
    boolean isStarting =
        guest.phase() == Guest.Phase.QUEUED
            || guest.phase() == Guest.Phase.BATCHED
            || guest.phase() == Guest.Phase.STARTING
            || guest.phase() == Guest.Phase.RUNNING;
    // A short task has exited by the time of the report, which then covers its whole run.
    return isNewBatchTask && isStarting ? Long.MAX_VALUE : 0;
  }

  /**
   * Returns the slack for capacity offers, which must refill the queue before it has drained. Each
   * offer costs the home a placement round and a journal write, so it should cover many tasks.
   */
  static long ofCapacity(GuestTable table) {
    PrefetchQueue queue = table.prefetchQueue;
    if (!table.hasBacklog()) {
      return 0;
    }
    double workMillis = queue.queuedWorkMillis(table);
    return Double.isFinite(workMillis)
        ? Math.max(OFFER_SLACK_MILLIS_MIN, (long) workMillis - REFILL_MILLIS)
        : OFFER_SLACK_MILLIS_MIN;
  }
}
