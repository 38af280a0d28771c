package dev.mosey.policy.place;

import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.id.JobId;

/**
 * Detects that the next task does not start although a node has capacity for it, whatever the
 * cause. Not thread-safe.
 */
public final class QueueStallDetector {
  /** Much longer than a task that fits normally stays in the queue. */
  private static final long PATIENCE_MILLIS = 10_000;

  private static final long PAUSE_MAX_MILLIS = 300_000;

  private Next next;
  private long sinceMillis;
  private long noticeAtMillis;

  /** Identifies one stay of a task in the queue. */
  private record Next(JobId job, int task, long waitsSince) {
    static Next of(QueueHead head) {
      return new Next(head.id(), head.tasks().getFirst().from(), head.sinceMillis());
    }
  }

  /**
   * Checks the queue for a stall. Call this periodically.
   *
   * @param first the next queue head that fits on some host, or null
   * @return true if the caller should act: first after ten seconds, then at growing intervals
   */
  public boolean look(QueueHead first, long nowMillis) {
    Next now = first == null ? null : Next.of(first);
    if (now == null || !now.equals(next)) {
      next = now;
      sinceMillis = nowMillis;
      noticeAtMillis = nowMillis + PATIENCE_MILLIS;
      return false;
    }
    if (nowMillis < noticeAtMillis) {
      return false;
    }
    noticeAtMillis = nowMillis + Math.min(nowMillis - sinceMillis, PAUSE_MAX_MILLIS);
    return true;
  }

  /** Returns how long the job has been stalled, or 0 if that is below the threshold. */
  public long millis(JobId job, long nowMillis) {
    boolean stands = next != null && next.job().equals(job);
    long millis = stands ? nowMillis - sinceMillis : 0;
    return millis >= PATIENCE_MILLIS ? millis : 0;
  }
}
