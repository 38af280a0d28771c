package dev.mosey.node.files.wire;

import java.util.List;

/** The two independent kinds of advisory locks. */
public enum LockKind {
  /** A lock of {@code fcntl}, whether it belongs to a process or to an open file description. */
  RANGE,
  /** A lock of {@code flock}. */
  WHOLE_FILE;

  public static final List<LockKind> ALL = List.of(values());
}
