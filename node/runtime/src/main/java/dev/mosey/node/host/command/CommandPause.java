package dev.mosey.node.host.command;

/**
 * The state of a command's latest pause request. Guarded by the lock of {@link CommandWorkload}.
 *
 * <pre>
 *   without checkpoints:  NONE -> FREEZING -> FROZEN -> NONE
 *   with checkpoints:     NONE -> REQUESTED -> SAVING [-> SAVE_CANCELLED] -> NONE
 * </pre>
 *
 * <p>A new request returns SAVE_CANCELLED to SAVING. {@link #endSave} and {@link #endFreeze} return
 * an unanswered request to REQUESTED.
 */
final class CommandPause {
  /**
   * The pause ID that means no pause; also used to report a failed checkpoint of a running task.
   */
  static final int NO_PAUSE = 0;

  private enum State {
    NONE,
    /** The request is unanswered, and the program is neither saving nor being frozen. */
    REQUESTED,
    /** The keeper is stopping the processes. */
    FREEZING,
    /** The processes are stopped in place, and the request is answered. */
    FROZEN,
    /** The program has been asked to save its state and exit. */
    SAVING,
    /** The request is cancelled, but the program may still save its state and exit. */
    SAVE_CANCELLED
  }

  private State state = State.NONE;
  private int latestId;

  /** Returns the ID of the unanswered request, or {@link #NO_PAUSE}. */
  int pendingId() {
    return switch (state) {
      case REQUESTED, FREEZING, SAVING -> latestId;
      case NONE, FROZEN, SAVE_CANCELLED -> NO_PAUSE;
    };
  }

  boolean isPending() {
    return pendingId() != NO_PAUSE;
  }

  boolean keepsFrozen() {
    return state == State.FREEZING || state == State.FROZEN;
  }

  /** Returns true if an exit may be the result of a save request, and not the end of the task. */
  boolean expectsSave() {
    return state == State.SAVING || state == State.SAVE_CANCELLED;
  }

  void beginFreeze(int pauseId) {
    latestId = pauseId;
    state = State.FREEZING;
  }

  void beginSave(int pauseId) {
    latestId = pauseId;
    // A cancelled save may still be running, and its result then answers this request.
    state = expectsSave() ? State.SAVING : State.REQUESTED;
  }

  void onSaveRequested() {
    state = State.SAVING;
  }

  /** Stops expecting a save, because the program has exited or is being terminated. */
  void endSave() {
    if (expectsSave()) {
      state = isPending() ? State.REQUESTED : State.NONE;
    }
  }

  /** Stops keeping the processes frozen. */
  void endFreeze() {
    if (keepsFrozen()) {
      state = isPending() ? State.REQUESTED : State.NONE;
    }
  }

  /** Marks the request as answered, and returns the ID for the answer. */
  int answer() {
    int pauseId = pendingId();
    state = keepsFrozen() ? State.FROZEN : State.NONE;
    return pauseId;
  }

  /** Cancels the request if it is unanswered. */
  void cancel() {
    state =
        switch (state) {
          case REQUESTED, FREEZING -> State.NONE;
          case SAVING -> State.SAVE_CANCELLED;
          case NONE, FROZEN, SAVE_CANCELLED -> state;
        };
  }
}
