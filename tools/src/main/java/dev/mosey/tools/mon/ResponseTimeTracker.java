package dev.mosey.tools.mon;

/**
 * Estimates the cluster's response time as the minimum of the last three samples. One or two slow
 * responses usually mean that a node was just lost, and that must not delay the next refresh.
 */
final class ResponseTimeTracker {
  private long lastMillis;
  private long secondLastMillis;

  /** Records a sample and returns the new estimate in milliseconds. */
  long recordSample(long millis) {
    long minMillis = Math.min(millis, Math.min(lastMillis, secondLastMillis));
    secondLastMillis = lastMillis;
    lastMillis = millis;
    return minMillis;
  }
}
