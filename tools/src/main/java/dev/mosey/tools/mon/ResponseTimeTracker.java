package dev.mosey.tools.mon;

/**
 * How slow a cluster is to answer, by the quickest of its last answers. One or two slow ones have
 * waited for a node that was just lost, and then the next picture is wanted most.
 */
final class ResponseTimeTracker {
  private long last;
  private long beforeLast;

  /** In milliseconds, now that a reading has taken so many. */
  long after(long millis) {
    long least = Math.min(millis, Math.min(last, beforeLast));
    beforeLast = last;
    last = millis;
    return least;
  }
}
