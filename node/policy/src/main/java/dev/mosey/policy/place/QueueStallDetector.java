package dev.mosey.policy.place;

import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.id.JobId;

/**
 * Notices that what is next does not begin though a node has room for it, whatever the cause. Not
 * for several threads.
 */
public final class QueueStallDetector {
  /** Much longer than what has room takes to leave the queue. */
  private static final long PATIENCE_MILLIS = 10_000;

  private static final long PAUSE_MAX_MILLIS = 300_000;

  private Next next;
  private long sinceMillis;
  private long noticeAtMillis;

  /** A task, each time that it comes into the queue. */
  private record Next(JobId job, int task, long waitsSince) {
    static Next of(QueueHead head) {
      return new Next(head.id(), head.tasks().getFirst().from(), head.sinceMillis());
    }
  }

  /**
   * One look at the queue; to be repeated.
   *
   * @param first what is next and has room, or null
   * @return whether it is time to do something about it: first after ten seconds, then in longer
   *     and longer pauses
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

  /** For how long this job has stood still, milliseconds; 0 when that is not worth a word. */
  public long millis(JobId job, long nowMillis) {
    boolean stands = next != null && next.job().equals(job);
    long millis = stands ? nowMillis - sinceMillis : 0;
    return millis >= PATIENCE_MILLIS ? millis : 0;
  }
}
