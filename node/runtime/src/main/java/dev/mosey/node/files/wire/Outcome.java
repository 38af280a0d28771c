package dev.mosey.node.files.wire;

import java.util.List;

/** What became of an attempt's use of the home's files. */
public enum Outcome {
  /** All of its writes are on the home. */
  DELIVERED,
  /** The home rejected a write, so the task has failed. */
  WRITE_FAILED,
  /** Its locks or writes may be gone, so the attempt counts as lost. */
  LOST;

  public static final List<Outcome> ALL = List.of(values());
}
