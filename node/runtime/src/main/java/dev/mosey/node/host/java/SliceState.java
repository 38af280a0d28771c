package dev.mosey.node.host.java;

/** Whether an {@link InProcessWorkload} has a time slice, and whether it may get another. */
enum SliceState {
  /** No slice is scheduled, for example because the program has no output credit. */
  IDLE,
  /** A slice is queued or running. */
  SCHEDULED,
  /** The running slice writes the image for a pause, and no slice follows. */
  PAUSING,
  PAUSED,
  FINISHED;

  boolean hasSlice() {
    return this == SCHEDULED || this == PAUSING;
  }

  SliceState afterSlice() {
    return switch (this) {
      case SCHEDULED -> IDLE;
      case PAUSING -> PAUSED;
      case IDLE, PAUSED, FINISHED -> this;
    };
  }

  SliceState afterResume() {
    return switch (this) {
      case PAUSING -> SCHEDULED;
      case PAUSED -> IDLE;
      case IDLE, SCHEDULED, FINISHED -> this;
    };
  }
}
