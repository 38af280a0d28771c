package dev.mosey.policy.balance;

/**
 * Benchmark results for the link to another node. Used to estimate the cost of the first migration
 * to that node, and of images larger than any migrated so far.
 *
 * @param roundTripSeconds the round-trip time of a small message
 * @param startSeconds the time that the target takes to start a workload
 * @param writeBytesPerSecond the rate at which this node writes an image
 * @param carryBytesPerSecond the rate at which the target fetches, verifies and stores an image
 * @param readBytesPerSecond the rate at which the target reads an image
 */
public record LinkMeasurement(
    double roundTripSeconds,
    double startSeconds,
    double writeBytesPerSecond,
    double carryBytesPerSecond,
    double readBytesPerSecond) {
  /** One round trip each for the offer, the home's decision and the first image request. */
  private static final int ROUND_TRIPS = 3;

  /** Checks that the times are non-negative and the rates are positive. */
  public LinkMeasurement {
    if (!(roundTripSeconds >= 0
        && startSeconds >= 0
        && writeBytesPerSecond > 0
        && carryBytesPerSecond > 0
        && readBytesPerSecond > 0)) {
      throw new IllegalArgumentException(
          "invalid link measurement; round-trip time in seconds: " + roundTripSeconds);
    }
  }

  /** Returns the minimum duration of a migration, excluding the image transfer. */
  public double setupSeconds() {
    return ROUND_TRIPS * roundTripSeconds + startSeconds;
  }

  /**
   * Returns the time needed to write, transfer and read an image in sequence.
   *
   * @param imageBytes the full image size, which the source writes and the target reads
   * @param transferBytes the bytes that the target does not have yet
   */
  public double transferSeconds(long imageBytes, double transferBytes) {
    return imageBytes / writeBytesPerSecond
        + transferBytes / carryBytesPerSecond
        + imageBytes / readBytesPerSecond;
  }
}
