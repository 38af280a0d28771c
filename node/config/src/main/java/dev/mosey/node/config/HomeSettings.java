package dev.mosey.node.config;

import java.time.Duration;

/**
 * Limits and timeouts of a home ({@code mosd.home}).
 *
 * @param reopenBackoffMin the setting {@code journal.reopen-least}
 * @param reopenBackoffMax the setting {@code journal.reopen-most}
 * @param exitDeferralMax the setting {@code withheld-max}
 * @param fileRetention the setting {@code files-kept}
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

  /**
   * Settings for job completion notifications ({@code mosd.home.notify}).
   *
   * @param retryDelay the setting {@code pause}
   * @param concurrency the setting {@code at-once}
   */
  public record Notifications(
      Duration timeout, int attempts, Duration retryDelay, int concurrency) {
    static Notifications read(ConfigSection section) {
      return new Notifications(
          section.duration("timeout"),
          section.integer("attempts"),
          section.duration("pause"),
          section.integer("at-once"));
    }
  }

  static HomeSettings read(ConfigSection section) {
    ConfigSection journal = section.subsection("journal");
    return new HomeSettings(
        section.integer("pending-max"),
        section.integer("batch-max"),
        journal.integer("snapshot-records"),
        journal.integer("snapshot-events"),
        section.duration("tick"),
        journal.duration("reopen-least"),
        journal.duration("reopen-most"),
        section.integer("history-lag-max"),
        section.integer("queue-heads-max"),
        section.integer("page-max"),
        section.bytes("output-pending-max"),
        section.duration("withheld-max"),
        section.duration("sweep-after"),
        section.duration("files-kept"),
        Notifications.read(section.subsection("notify")));
  }
}
