package dev.mosey.policy.balance;

/**
 * How fast a live command changes its memory, which determines the pause of a direct migration. Two
 * intervals tell a job that keeps rewriting a small part from one that works through all of it.
 *
 * @param memoryBytes the job's memory, with pages that its processes share counted once
 * @param shortTermBytes the memory that changes within a second
 * @param longTermBytes the memory that changes within {@link #LONG_TERM_SECONDS}
 * @param otherBytes shared memory and files, which are transferred only during the pause
 */
public record WriteRate(
    long memoryBytes, long shortTermBytes, long longTermBytes, long otherBytes) {
  /** The longer of the two intervals. */
  public static final int LONG_TERM_SECONDS = 8;

  /** As in {@code live/precopy.c}, the rounds end when one is short or has hardly shrunk. */
  private static final double SHORT_ROUND_SECONDS = 0.1;

  private static final double SHRINKAGE = 0.8;

  /** Keeps the sampled amounts in order, and within the job's size. */
  public WriteRate {
    shortTermBytes = Math.min(shortTermBytes, memoryBytes);
    longTermBytes = Math.clamp(longTermBytes, shortTermBytes, memoryBytes);
  }

  /** Returns the size to which the tune {@code cost.image-max} applies. */
  public long changingBytes() {
    return longTermBytes + otherBytes;
  }

  /** Returns the memory that is left to send during the pause, on a link of this speed. */
  public double remainingBytes(double bytesPerSecond) {
    double previous = Double.POSITIVE_INFINITY;
    double round = memoryBytes;
    while (round < SHRINKAGE * previous && round / bytesPerSecond >= SHORT_ROUND_SECONDS) {
      previous = round;
      round = changedWithin(round / bytesPerSecond);
    }
    return changedWithin(round / bytesPerSecond);
  }

  private double changedWithin(double seconds) {
    double laterRate = (longTermBytes - shortTermBytes) / (LONG_TERM_SECONDS - 1.0);
    // The rest of the first second's changes is rewritten all the time.
    double hotBytes = Math.max(0, shortTermBytes - laterRate);
    return Math.min((double) memoryBytes, hotBytes + laterRate * seconds);
  }
}
