package dev.mosey.tools.mon;

/**
 * Estimates the cluster's response time as the minimum of the last three samples. One or two slow
 * responses usually mean that a node was just lost, and that must not delay the next refresh.
 */
final class ResponseTimeTracker {
  private long last;
  private long beforeLast;

  /** Records a sample and returns the new estimate in milliseconds. */
  long after(long millis) {
    long least = Math.min(millis, Math.min(last, beforeLast));
    beforeLast = last;
    last = millis;
    return least;
  }
}
