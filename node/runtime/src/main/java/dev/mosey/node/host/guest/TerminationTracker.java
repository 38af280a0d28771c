package dev.mosey.node.host.guest;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;

/**
 * Records whether and why the host terminated a workload, in order to explain its exit. Called only
 * by its {@link GuestProcess}.
 */
final class TerminationTracker {
  private static final int SIGKILL = 9;

  private final OomKillDetector oomDetector;
  private Reason stopReason;
  private boolean wasKilled;

  TerminationTracker(OomKillDetector oomDetector) {
    this.oomDetector = oomDetector;
  }

  /** Records a termination request. The first non-null reason wins. */
  void recordStop(Reason reason) {
    if (stopReason == null) {
      stopReason = reason;
    }
  }

  /** Records a termination by SIGKILL. */
  void recordKill(Reason reason) {
    recordStop(reason);
    wasKilled = true;
  }

  /** Records a signal sent by a user. */
  void recordSignal(int number) {
    wasKilled |= number == SIGKILL;
  }

  /** Returns why the workload was asked to terminate, or null. */
  Reason stopReason() {
    return stopReason;
  }

  /**
   * Adds the reason, if any, to an exit status. A SIGKILL that this host did not send is attributed
   * to a recent OOM kill; so is a shell's exit code for a child killed that way.
   *
   * @param unprompted true if the workload certainly exited before any termination request reached
   *     it
   */
  Exit explain(Exit exit, boolean unprompted) {
    boolean isSigkill = exit.shellStatus() == Exit.signal(SIGKILL).shellStatus();
    if (isSigkill && !wasKilled && exit.cause() != null) {
      return exit; // The cgroup's reason is more precise.
    }
    if (isSigkill && !wasKilled && oomDetector.hasRecentKill()) {
      return exit.withReason(ExitReasons.OUT_OF_MEMORY);
    }
    return ExitClassifier.forReport(exit, unprompted, stopReason);
  }
}
