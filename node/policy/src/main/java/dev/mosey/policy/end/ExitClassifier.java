package dev.mosey.policy.end;

import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.List;

/**
 * Whether a program has ended well, and why not. Hosts and homes ask here, and nobody decides it
 * for himself.
 *
 * <p>A program has ended well when it has ended by itself with status 0. Who was ended by a node (a
 * limit, a cancel, a shutdown, a lease) has not ended by itself, whatever status it chose when it
 * was asked to: it may have done half of its work. Then its status is that of the signal.
 */
public enum ExitClassifier {
  /** It has done its work. */
  GOOD,
  /** It has not. */
  BAD,
  /**
   * It has not, through no fault that is known to be its own: it may do so elsewhere, or the next
   * time, from its last checkpoint.
   */
  UNLUCKY;

  private static final int SIGTERM = 15;

  /** What Mosey itself says when a program has done its part and its files can't be had. */
  private static final int OWN_FAILURE = 125;

  /** What an exit that hosts and homes have told each other is worth. */
  public static ExitClassifier of(Exit exit) {
    if (exit.cause() == Cause.OUT_OF_MEMORY || exit.cause() == Cause.NOT_SAVED) {
      return UNLUCKY;
    }
    return exit.shellStatus() == 0 && !byNode(exit) ? GOOD : BAD;
  }

  /**
   * What a host says of a body that has ended.
   *
   * @param exit as the kernel has it
   * @param itself whether it is certain that it ended by itself, before any wish of its host came
   * @param asked why its host wished it to end; null when it did not
   */
  public static Exit said(Exit exit, boolean itself, Reason asked) {
    return asked == null || itself
        ? exit
        : shown(new Exit(exit.code(), exit.signal(), null).withReason(asked));
  }

  /**
   * As users see it: 0 only for who has ended well. Hosts of an older version pass on the status
   * that a program gave when they ended it.
   */
  public static Exit shown(Exit exit) {
    boolean untrue = exit.shellStatus() == 0 && of(exit) != GOOD;
    if (untrue) {
      return Exit.signal(SIGTERM).withReason(exit.reason());
    }
    List<String> unmatched = exit.unmatchedPatterns();
    return unmatched.isEmpty() ? exit : exit.withReason(ExitReasons.outputMissing(unmatched));
  }

  /** The same, when its user has asked for files without which it has not done its work. */
  public static Exit withFiles(Exit exit) {
    return of(exit) == GOOD && exit.lacksFiles()
        ? Exit.code(OWN_FAILURE).withReason(exit.reason())
        : exit;
  }

  private static boolean byNode(Exit exit) {
    return exit.cause() != null && !exit.lacksFiles();
  }
}
