package dev.mosey.policy.balance;

/**
 * What has been measured on the way to another node, with nothing that moved: from there a move's
 * cost is estimated before there was one, and for images larger than those that moved.
 *
 * @param roundTripSeconds of a small message there and back
 * @param startSeconds from the wish to start a body there until it runs
 * @param writeBytesPerSecond at which an image is kept here
 * @param carryBytesPerSecond at which it is fetched, checked and kept there
 * @param readBytesPerSecond at which it is read there
 */
public record LinkMeasurement(
    double roundTripSeconds,
    double startSeconds,
    double writeBytesPerSecond,
    double carryBytesPerSecond,
    double readBytesPerSecond) {
  /** A move takes an offer, the home's decision, and the first request for its image. */
  private static final int ROUND_TRIPS = 3;

  /** Checks that all of them are figures of something. */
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

  /** The least that a move takes without its image, in seconds. */
  public double setupSeconds() {
    return ROUND_TRIPS * roundTripSeconds + startSeconds;
  }

  /**
   * For how long an image is under way, in seconds: one step after the other.
   *
   * @param imageBytes its size: all of it is written here and read there
   * @param carriedBytes what of it is not there yet
   */
  public double travelSeconds(long imageBytes, double carriedBytes) {
    return imageBytes / writeBytesPerSecond
        + carriedBytes / carryBytesPerSecond
        + imageBytes / readBytesPerSecond;
  }
}
