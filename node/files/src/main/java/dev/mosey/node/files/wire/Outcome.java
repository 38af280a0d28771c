package dev.mosey.node.files.wire;

import java.util.List;

/** The result of an attempt's access to its home's files. */
public enum Outcome {
  /** The home has applied all of the attempt's writes. */
  DELIVERED,
  /** The home rejected a write, so the task has failed. */
  WRITE_FAILED,
  /** The attempt may have lost locks or writes, so the host reports the attempt as lost. */
  LOST,
  /** Another machine has interfered with a file, so the task is killed and has failed. */
  CONFLICT;

  public static final List<Outcome> ALL = List.of(values());
}
