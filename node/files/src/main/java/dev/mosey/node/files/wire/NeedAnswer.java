package dev.mosey.node.files.wire;

import java.util.List;
import org.jspecify.annotations.NullMarked;

/** The home's answer to {@link Op#NEED}. */
@NullMarked
public enum NeedAnswer {
  /** The mount asks again. The home answers within seconds, so it needs to remember nothing. */
  NOT_YET,
  /** The copy has what all tasks need. */
  READY,
  /** The task can proceed, but the home must hear of every other task that uses the path. */
  READY_FOR_TASK,
  /** The task goes without the path. */
  SKIPPED;

  public static final List<NeedAnswer> ALL = List.of(values());
}
