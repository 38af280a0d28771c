package dev.mosey.policy.files;

import org.jspecify.annotations.NullMarked;

/** The outcome of merging one changed path into the other copy of a user's files. */
@NullMarked
public enum MergeAction {
  /** Both sides have the same content. */
  ALREADY_EQUAL,
  /** Only the receiver has changed the content. */
  KEEP,
  /** The receiver loses nothing by taking the incoming version, which may be a deletion. */
  REPLACE,
  /** The sender has deleted what the receiver has changed. */
  KEEP_DESPITE_DELETION,
  /** The two sides have made different changes. */
  KEEP_BOTH;

  /**
   * Decides by three versions of the content, each of which is empty if the path does not exist.
   *
   * @param base the version on which both sides last agreed
   */
  public static MergeAction of(String base, String current, String incoming) {
    if (incoming.equals(current)) {
      return ALREADY_EQUAL;
    }
    if (incoming.equals(base)) {
      return KEEP;
    }
    if (current.equals(base) || current.isEmpty()) {
      return REPLACE;
    }
    return incoming.isEmpty() ? KEEP_DESPITE_DELETION : KEEP_BOTH;
  }
}
