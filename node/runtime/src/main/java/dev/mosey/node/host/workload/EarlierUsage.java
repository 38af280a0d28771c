package dev.mosey.node.host.workload;

/**
 * What a live command has used before a migration. It travels in the image, so that accounting and
 * the time limit continue on the target.
 *
 * @param runMillis the time that counts toward the time limit
 * @param wasWarned true if the signal that precedes the time limit has been sent
 * @param rssBytes the last sample, which applies until the target has its own; 0 from older nodes
 */
public record EarlierUsage(
    long cpuMillis, long peakRssBytes, long runMillis, boolean wasWarned, long rssBytes) {
  public static final EarlierUsage NONE =
      new EarlierUsage(0, 0, 0, /* wasWarned= */ false, /* rssBytes= */ 0);

  /** Returns what a new attempt inherits, as after a freeze. */
  public EarlierUsage sizeOnly() {
    return new EarlierUsage(0, 0, 0, /* wasWarned= */ false, rssBytes);
  }
}
