package dev.mosey.policy.files;

import org.jspecify.annotations.NullMarked;

/** The answer to a task that needs a path which its copy lacks. */
@NullMarked
public enum MissAction {
  /** The task waits until the submitter's machine has sent the path. */
  FETCH,
  /** The task continues without the path, and its owner is warned. */
  SKIP;

  /** Why a path is not in the copy. */
  public enum Absence {
    /** The user has left it out, or the submitter's machine could not send it. */
    EXCLUDED,
    /** The path is {@linkplain Need#isHidden hidden}. Programs probe many such paths. */
    HIDDEN,
    VISIBLE
  }

  /**
   * Decides for one request.
   *
   * @param isAvailable false if the submitter's machine is unreachable, or has failed to send
   * @param maySkip true if the job has {@code --missing skip}
   */
  public static MissAction of(Absence absence, boolean isAvailable, boolean maySkip) {
    return switch (absence) {
      case EXCLUDED -> SKIP;
      case HIDDEN -> isAvailable ? FETCH : SKIP;
      case VISIBLE -> isAvailable || !maySkip ? FETCH : SKIP;
    };
  }
}
