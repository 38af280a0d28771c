package dev.mosey.protocol.job;

import dev.mosey.protocol.id.NodeName;

/**
 * Describes a checkpoint from which a task can resume on another node.
 *
 * @param blob the image's content
 * @param format the format's name and version, such as {@code java/1} or {@code directory/1}
 * @param at the node that stores the blob
 * @param stdout the number of bytes that the task had written to stdout, since its first start, at
 *     the checkpoint
 * @param stderr the same count for stderr
 * @param takenAtMillis the time of the checkpoint, in epoch milliseconds
 */
public record Image(
    Blob blob, String format, NodeName at, long stdout, long stderr, long takenAtMillis) {
  private static final String BUILDS = " +";

  /**
   * Returns the format string of an incremental image.
   *
   * @param format the format of a full image
   * @param wholeAtMillis when the base image was taken
   */
  public static String building(String format, long wholeAtMillis) {
    return format + BUILDS + wholeAtMillis;
  }

  /** Strips the incremental suffix, if any, from a format string. */
  public static String withoutOlder(String format) {
    int end = format.indexOf(BUILDS);
    return end < 0 ? format : format.substring(0, end);
  }

  /** Returns the time of the full image: this image's own, or its base's if it is incremental. */
  public long wholeAtMillis() {
    int end = format.indexOf(BUILDS);
    return end < 0 ? takenAtMillis : Long.parseLong(format.substring(end + BUILDS.length()));
  }
}
