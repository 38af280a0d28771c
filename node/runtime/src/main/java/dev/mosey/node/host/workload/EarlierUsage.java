package dev.mosey.node.host.workload;

/**
 * What a live command has used before a migration. It travels in the image, so that accounting and
 * the time limit continue on the target.
 *
 * @param runMillis the time that counts toward the time limit
 * @param wasWarned true if the signal that precedes the time limit has been sent
 */
public record EarlierUsage(long cpuMillis, long peakRssBytes, long runMillis, boolean wasWarned) {
  public static final EarlierUsage NONE = new EarlierUsage(0, 0, 0, /* wasWarned= */ false);
}
