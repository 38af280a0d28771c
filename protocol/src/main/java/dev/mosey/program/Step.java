package dev.mosey.program;

/**
 * The result of one step of a {@link Program}: either the next state or an exit status.
 *
 * @param <S> the type of the program's state
 */
public sealed interface Step<S> {
  /** Returns a result that continues the program from this state. */
  static <S> Step<S> next(S state) {
    return new Next<>(state);
  }

  /** Returns a result that finishes the program successfully. */
  static <S> Step<S> done() {
    return new Done<>(0);
  }

  /** Returns a result that finishes the program with an exit status from 0 (success) to 255. */
  static <S> Step<S> done(int status) {
    return new Done<>(status);
  }

  /**
   * The program has more work to do.
   *
   * @param state the state for the next step; not null
   */
  record Next<S>(S state) implements Step<S> {
    /** Rejects a null state. */
    public Next {
      if (state == null) {
        throw new IllegalArgumentException(
            "the next state must not be null; return Step.done() to finish");
      }
    }
  }

  /**
   * The program has finished.
   *
   * @param status the exit status, from 0 (success) to 255
   */
  record Done<S>(int status) implements Step<S> {
    /** Rejects a status outside the range 0 to 255. */
    public Done {
      if (status < 0 || status > 255) {
        throw new IllegalArgumentException("the exit status must be 0 to 255, not " + status);
      }
    }
  }
}
