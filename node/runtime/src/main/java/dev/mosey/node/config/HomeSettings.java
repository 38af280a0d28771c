package dev.mosey.node.config;

import java.time.Duration;

/**
 * Limits and timeouts of a home. See {@code mosd.home} in {@code reference.conf}.
 *
 * @param pendingMax how many commands may wait for the next write before the home replies "busy"
 * @param batchMax the maximum number of commands in one journal record
 * @param snapshotRecords the number of records between snapshots
 * @param snapshotEvents the number of events that triggers a snapshot regardless of the record
 *     count
 * @param tick how often lease expiry, begin times and retries are checked
 * @param reopenLeast the initial backoff before the job records are reopened after a failed write
 * @param reopenMost the maximum of that backoff
 * @param lagMax how many finished tasks may wait to be written to the history
 * @param headsMax the maximum number of queue heads passed to the scheduler
 * @param pageMax the maximum number of items in one query result
 * @param outputPendingMax how many bytes of output may wait to be written
 * @param withheldMax how long a reported exit may wait for the task's output before the rest of the
 *     report is processed without that exit
 * @param sweepAfter how long to keep blobs that no job references yet
 * @param filesKept how long result files are kept for download
 * @param notices the settings for job completion notifications
 */
public record HomeSettings(
    int pendingMax,
    int batchMax,
    int snapshotRecords,
    int snapshotEvents,
    Duration tick,
    Duration reopenLeast,
    Duration reopenMost,
    int lagMax,
    int headsMax,
    int pageMax,
    long outputPendingMax,
    Duration withheldMax,
    Duration sweepAfter,
    Duration filesKept,
    Notices notices) {
  private static final int MANY = 10_000_000;

  /**
   * Settings for job completion notifications ({@code mosd.home.notify}).
   *
   * @param timeout the time limit for one attempt
   * @param attempts the maximum number of attempts
   * @param pause the delay after the first attempt; later delays grow linearly
   * @param atOnce the maximum number of concurrent notifications; the rest are queued
   */
  public record Notices(Duration timeout, int attempts, Duration pause, int atOnce) {
    static Notices read(ConfigSection section) {
      return new Notices(
          section.duration("timeout", Duration.ofSeconds(1), Duration.ofHours(1)),
          section.whole("attempts", 1, 100),
          section.duration("pause", Duration.ZERO, Duration.ofHours(1)),
          section.whole("at-once", 1, 1000));
    }
  }

  static HomeSettings read(ConfigSection section) {
    ConfigSection journal = section.in("journal");
    return new HomeSettings(
        section.whole("pending-max", 1, MANY),
        section.whole("batch-max", 1, MANY),
        journal.whole("snapshot-records", 10, MANY),
        journal.whole("snapshot-events", 10, MANY),
        section.duration("tick", Duration.ofMillis(10), Duration.ofSeconds(10)),
        journal.duration("reopen-least", Duration.ofMillis(10), Duration.ofMinutes(1)),
        journal.duration("reopen-most", Duration.ofMillis(10), Duration.ofHours(1)),
        section.whole("history-lag-max", 1, MANY),
        section.whole("queue-heads-max", 1, MANY),
        section.whole("page-max", 1, MANY),
        section.bytes("output-pending-max", 1 << 16, 1L << 40),
        section.duration("withheld-max", Duration.ZERO, Duration.ofMinutes(1)),
        section.duration("sweep-after", Duration.ZERO, Duration.ofDays(365)),
        section.duration("files-kept", Duration.ZERO, Duration.ofDays(3650)),
        Notices.read(section.in("notify")));
  }
}
