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
  SUCCESS,
  /** The program failed or was terminated. */
  FAILURE,
  /**
   * The program ran out of memory or exited instead of checkpointing. A retry from the last
   * checkpoint may succeed, possibly on another node.
   */
  TRANSIENT_FAILURE;

  private static final int SIGTERM = 15;

  /**
   * The exit code that Mosey reports when the program succeeded but required result files are
   * missing.
   */
  private static final int MISSING_FILES_EXIT_CODE = 125;

  /** Classifies an exit as reported by a host. */
  public static ExitClassifier of(Exit exit) {
    if (exit.cause() == Cause.OUT_OF_MEMORY || exit.cause() == Cause.NOT_SAVED) {
      return TRANSIENT_FAILURE;
    }
    return exit.shellStatus() == 0 && !isTerminatedByNode(exit) ? SUCCESS : FAILURE;
  }

  /**
   * Returns the exit that a host reports for a finished workload.
   *
   * @param exit the status from the kernel
   * @param exitedBeforeStop true if the workload is known to have exited before the host asked it
   *     to stop
   * @param stopReason why the host asked the workload to stop, or null if it did not
   */
  public static Exit forReport(Exit exit, boolean exitedBeforeStop, Reason stopReason) {
    // This stop is the normal end of a multi-node job's other nodes, so it must not hide lost
    // writes.
    boolean hasLostWrites =
        exit.cause() == Cause.OUTPUT_FAILED && Reason.causeOf(stopReason) == Cause.SUPERSEDED;
    return stopReason == null || exitedBeforeStop || hasLostWrites
        ? exit
        : forDisplay(new Exit(exit.code(), exit.signal(), null).withReason(stopReason))
            .withNote(exit.note());
  }

  /**
   * Returns the exit as shown to users, with status 0 only on success. Older hosts report the
   * program's own status even when they terminated it.
   */
  public static Exit forDisplay(Exit exit) {
    boolean isFalseSuccess = exit.shellStatus() == 0 && of(exit) != SUCCESS;
    if (isFalseSuccess) {
      return Exit.signal(SIGTERM).withReason(exit.reason()).withNote(exit.note());
    }
    List<String> unmatchedPatterns = exit.unmatchedPatterns();
    return unmatchedPatterns.isEmpty()
        ? exit
        : exit.withReason(ExitReasons.outputMissing(unmatchedPatterns));
  }

  /**
   * Turns a successful exit into a failure if result files are missing. Used for jobs that require
   * those files.
   */
  public static Exit requireFiles(Exit exit) {
    return of(exit) == SUCCESS && exit.lacksFiles()
        ? Exit.code(MISSING_FILES_EXIT_CODE).withReason(exit.reason()).withNote(exit.note())
        : exit;
  }

  private static boolean isTerminatedByNode(Exit exit) {
    return exit.cause() != null && !exit.lacksFiles();
  }
}
