package dev.mosey.policy.place;

import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.id.JobId;

/**
 * Detects that the next task does not start although a node has capacity for it, whatever the
 * cause. Not thread-safe.
 */
public final class QueueStallDetector {
  /** Much longer than a task that fits normally stays in the queue. */
  private static final long STALL_THRESHOLD_MILLIS = 10_000;

  private static final long ALERT_INTERVAL_MAX_MILLIS = 300_000;

  private QueuedTask trackedTask;
  private long trackedSinceMillis;
  private long nextAlertMillis;

  /** Identifies a queued task. The timestamp distinguishes a task that was requeued. */
  private record QueuedTask(JobId job, int task, long queuedAtMillis) {
    static QueuedTask of(QueueHead head) {
      return new QueuedTask(head.id(), head.tasks().getFirst().from(), head.sinceMillis());
    }
  }

  /**
   * Checks the queue for a stall. Call this periodically.
   *
   * @param head the next queue head that fits on some host, or null
   * @return true if the caller should act: first after ten seconds, then at growing intervals
   */
  public boolean check(QueueHead head, long nowMillis) {
    QueuedTask currentTask = head == null ? null : QueuedTask.of(head);
    if (currentTask == null || !currentTask.equals(trackedTask)) {
      trackedTask = currentTask;
      trackedSinceMillis = nowMillis;
      nextAlertMillis = nowMillis + STALL_THRESHOLD_MILLIS;
      return false;
    }
    if (nowMillis < nextAlertMillis) {
      return false;
    }
    nextAlertMillis =
        nowMillis + Math.min(nowMillis - trackedSinceMillis, ALERT_INTERVAL_MAX_MILLIS);
    return true;
  }

  /** Returns how long the job has been stalled, or 0 if that is below the threshold. */
  public long stalledMillis(JobId job, long nowMillis) {
    boolean isTracked = trackedTask != null && trackedTask.job().equals(job);
    long millis = isTracked ? nowMillis - trackedSinceMillis : 0;
    return millis >= STALL_THRESHOLD_MILLIS ? millis : 0;
  }
}
