package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;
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
 * @param runMillis how much of its time limit the task had used; 0 from older versions
 * @param warned true if the task had received the signal that precedes its time limit
 */
public record Image(
    Blob blob,
    String format,
    NodeName at,
    long stdout,
    long stderr,
    long takenAtMillis,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) long runMillis,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean warned) {
  private static final String INCREMENTAL_MARKER = " +";

  /** Looks like an incremental image whose base was never taken. */
  private static final String PARTIAL_MARKER = INCREMENTAL_MARKER + "-1";

  /** Creates an image whose task resumes with its full time limit. */
  public Image(
      Blob blob, String format, NodeName at, long stdout, long stderr, long takenAtMillis) {
    this(blob, format, at, stdout, stderr, takenAtMillis, /* runMillis= */ 0, /* warned= */ false);
  }

  /** Returns the description of this image's copy on another node. */
  public Image copiedTo(NodeName node) {
    return new Image(blob, format, node, stdout, stderr, takenAtMillis, runMillis, warned);
  }

  /**
   * Returns the format string of an incremental image.
   *
   * @param format the format of a full image
   * @param baseTakenAtMillis when the base image was taken
   */
  public static String building(String format, long baseTakenAtMillis) {
    return format + INCREMENTAL_MARKER + baseTakenAtMillis;
  }

  /** Strips the incremental suffix, if any, from a format string. */
  public static String withoutOlder(String format) {
    int markerIndex = format.indexOf(INCREMENTAL_MARKER);
    return markerIndex < 0 ? format : format.substring(0, markerIndex);
  }

  /** Returns the time of the full image: this image's own, or its base's if it is incremental. */
  public long wholeAtMillis() {
    int markerIndex = format.indexOf(INCREMENTAL_MARKER);
    return markerIndex < 0
        ? takenAtMillis
        : Long.parseLong(format.substring(markerIndex + INCREMENTAL_MARKER.length()));
  }

  /**
   * Returns the format string of a partial image, which lacks the memory that a direct migration
   * has copied. Only the target of that migration can resume from it.
   */
  public static String partial(String format) {
    return format + PARTIAL_MARKER;
  }

  /** Returns true if the image is not null, and is {@link #partial}. */
  public static boolean isPartial(Image image) {
    return image != null && image.format.endsWith(PARTIAL_MARKER);
  }

  /** Returns the description of this partial image after the memory has been added to it. */
  public Image completedAs(Blob content) {
    return new Image(
        content, withoutOlder(format), at, stdout, stderr, takenAtMillis, runMillis, warned);
  }

  /** Returns true if the other image has the same content, or has completed this partial one. */
  public boolean hasSameStateAs(Image other) {
    return blob.equals(other.blob) || (isPartial(this) && takenAtMillis == other.takenAtMillis);
  }
}
