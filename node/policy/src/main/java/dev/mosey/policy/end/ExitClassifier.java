package dev.mosey.policy.end;

import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.List;

/**
 * Classifies a program's exit as a success or a failure. Hosts and homes both use this class, so
 * they always agree.
 *
 * <p>A program succeeded if it exited on its own with status 0. A program that a node terminated
 * (for a limit, cancellation, shutdown or expired lease) may have done only part of its work, so it
 * never counts as successful. If such a program returns 0, its status is reported as that of
 * SIGTERM.
 */
public enum ExitClassifier {
  /** The program exited on its own with status 0. */
  GOOD,
  /** The program failed or was terminated. */
  BAD,
  /**
   * The program ran out of memory or exited instead of checkpointing. A retry from the last
   * checkpoint may succeed, possibly on another node.
   */
  UNLUCKY;

  private static final int SIGTERM = 15;

  /**
   * The exit code that Mosey reports when the program succeeded but required result files are
   * missing.
   */
  private static final int OWN_FAILURE = 125;

  /** Classifies an exit as reported by a host. */
  public static ExitClassifier of(Exit exit) {
    if (exit.cause() == Cause.OUT_OF_MEMORY || exit.cause() == Cause.NOT_SAVED) {
      return UNLUCKY;
    }
    return exit.shellStatus() == 0 && !byNode(exit) ? GOOD : BAD;
  }

  /**
   * Returns the exit that a host reports for a finished workload.
   *
   * @param exit the status from the kernel
   * @param itself true if the workload is known to have exited before the host asked it to stop
   * @param asked why the host asked the workload to stop, or null if it did not
   */
  public static Exit said(Exit exit, boolean itself, Reason asked) {
    return asked == null || itself
        ? exit
        : shown(new Exit(exit.code(), exit.signal(), null).withReason(asked));
  }

  /**
   * Returns the exit as shown to users, with status 0 only on success. Older hosts report the
   * program's own status even when they terminated it.
   */
  public static Exit shown(Exit exit) {
    boolean untrue = exit.shellStatus() == 0 && of(exit) != GOOD;
    if (untrue) {
      return Exit.signal(SIGTERM).withReason(exit.reason());
    }
    List<String> unmatched = exit.unmatchedPatterns();
    return unmatched.isEmpty() ? exit : exit.withReason(ExitReasons.outputMissing(unmatched));
  }

  /**
   * Turns a successful exit into a failure if result files are missing. Used for jobs that require
   * those files.
   */
  public static Exit withFiles(Exit exit) {
    return of(exit) == GOOD && exit.lacksFiles()
        ? Exit.code(OWN_FAILURE).withReason(exit.reason())
        : exit;
  }

  private static boolean byNode(Exit exit) {
    return exit.cause() != null && !exit.lacksFiles();
  }
}
