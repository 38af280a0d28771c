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
 * @param reopenBackoffMin the initial backoff before the job records are reopened after a failed
 *     write
 * @param reopenBackoffMax the maximum of that backoff
 * @param historyLagMax how many finished tasks may wait to be written to the history
 * @param queueHeadsMax the maximum number of queue heads passed to the scheduler
 * @param pageMax the maximum number of items in one query result
 * @param outputPendingMax how many bytes of output may wait to be written
 * @param exitDeferralMax how long a reported exit may wait for the task's output before the rest of
 *     the report is processed without that exit
 * @param sweepAfter how long to keep blobs that no job references yet
 * @param fileRetention how long result files are kept for download
 * @param notifications the settings for job completion notifications
 */
public record HomeSettings(
    int pendingMax,
    int batchMax,
    int snapshotRecords,
    int snapshotEvents,
    Duration tick,
    Duration reopenBackoffMin,
    Duration reopenBackoffMax,
    int historyLagMax,
    int queueHeadsMax,
    int pageMax,
    long outputPendingMax,
    Duration exitDeferralMax,
    Duration sweepAfter,
    Duration fileRetention,
    Notifications notifications) {
  private static final int COUNT_MAX = 10_000_000;

  /**
   * Settings for job completion notifications ({@code mosd.home.notify}).
   *
   * @param timeout the time limit for one attempt
   * @param attempts the maximum number of attempts
   * @param retryDelay the delay after the first attempt; later delays grow linearly
   * @param concurrency the maximum number of concurrent notifications; the rest are queued
   */
  public record Notifications(
      Duration timeout, int attempts, Duration retryDelay, int concurrency) {
    static Notifications read(ConfigSection section) {
      return new Notifications(
          section.duration("timeout", Duration.ofSeconds(1), Duration.ofHours(1)),
          section.integer("attempts", 1, 100),
          section.duration("pause", Duration.ZERO, Duration.ofHours(1)),
          section.integer("at-once", 1, 1000));
    }
  }

  static HomeSettings read(ConfigSection section) {
    ConfigSection journal = section.subsection("journal");
    return new HomeSettings(
        section.integer("pending-max", 1, COUNT_MAX),
        section.integer("batch-max", 1, COUNT_MAX),
        journal.integer("snapshot-records", 10, COUNT_MAX),
        journal.integer("snapshot-events", 10, COUNT_MAX),
        section.duration("tick", Duration.ofMillis(10), Duration.ofSeconds(10)),
        journal.duration("reopen-least", Duration.ofMillis(10), Duration.ofMinutes(1)),
        journal.duration("reopen-most", Duration.ofMillis(10), Duration.ofHours(1)),
        section.integer("history-lag-max", 1, COUNT_MAX),
        section.integer("queue-heads-max", 1, COUNT_MAX),
        section.integer("page-max", 1, COUNT_MAX),
        section.bytes("output-pending-max", 1 << 16, 1L << 40),
        section.duration("withheld-max", Duration.ZERO, Duration.ofMinutes(1)),
        section.duration("sweep-after", Duration.ZERO, Duration.ofDays(365)),
        section.duration("files-kept", Duration.ZERO, Duration.ofDays(3650)),
        Notifications.read(section.subsection("notify")));
  }
}
