package dev.mosey.tools.slurm.format;

import java.util.Set;

/** An output column, followed by literal text. A width of 0 disables padding and truncation. */
record Column(String field, String heading, int width, boolean isRightAligned, String suffix) {
  /** These fields are never truncated, because a prefix could be the ID of another job. */
  private static final Set<String> ID_FIELDS =
      Set.of("JobID", "JobIDRaw", "JobArrayID", "ArrayJobID");

  String formatHeading() {
    return pad(truncate(heading, ""));
  }

  String format(String value, String truncationMarker) {
    return pad(ID_FIELDS.contains(field) ? value : truncate(value, truncationMarker));
  }

  private String truncate(String text, String marker) {
    return width > 0 && text.length() > width
        ? text.substring(0, width - marker.length()) + marker
        : text;
  }

  private String pad(String text) {
    String padding = " ".repeat(Math.max(0, width - text.length()));
    return (isRightAligned ? padding + text : text + padding) + suffix;
  }
}
