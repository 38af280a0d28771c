package dev.mosey.node.host;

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

  private final OomKillDetector memory;
  private Reason asked;
  private boolean killed;

  TerminationTracker(OomKillDetector memory) {
    this.memory = memory;
  }

  /** Records a termination request. The first non-null reason wins. */
  void asked(Reason why) {
    if (asked == null) {
      asked = why;
    }
  }

  /** Records a termination by SIGKILL. */
  void killed(Reason why) {
    asked(why);
    killed = true;
  }

  /** Records a signal sent by a user. */
  void signalled(int number) {
    killed |= number == SIGKILL;
  }

  /** Returns why the workload was asked to terminate, or null. */
  Reason asked() {
    return asked;
  }

  /**
   * Adds the reason, if any, to an exit status. A SIGKILL that this host did not send is attributed
   * to a recent OOM kill; so is a shell's exit code for a child killed that way.
   *
   * @param itself true if the workload certainly exited before any termination request reached it
   */
  Exit of(Exit exit, boolean itself) {
    boolean sigkill = exit.shellStatus() == Exit.signal(SIGKILL).shellStatus();
    if (sigkill && !killed && exit.cause() != null) {
      return exit; // The cgroup's reason is more precise.
    }
    if (sigkill && !killed && memory.hasKilled()) {
      return exit.withReason(ExitReasons.OUT_OF_MEMORY);
    }
    return ExitClassifier.said(exit, itself, asked);
  }
}
