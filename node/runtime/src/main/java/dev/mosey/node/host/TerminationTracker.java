package dev.mosey.node.host;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;

/** What its host had to do with the end of one body. Called by one {@link GuestProcess} only. */
final class TerminationTracker {
  private static final int SIGKILL = 9;

  private final OomKillDetector memory;
  private Reason asked;
  private boolean killed;

  TerminationTracker(OomKillDetector memory) {
    this.memory = memory;
  }

  /** It is asked to end; the first reason counts, and null is none. */
  void asked(Reason why) {
    if (asked == null) {
      asked = why;
    }
  }

  /** The same, with a signal that nobody survives. */
  void killed(Reason why) {
    asked(why);
    killed = true;
  }

  /** A user sends it a signal. */
  void signalled(int number) {
    killed |= number == SIGKILL;
  }

  /** Why it was asked to end, or null. */
  Reason asked() {
    return asked;
  }

  /**
   * How it ended, with the reason where there is one. A SIGKILL that nobody here has sent is the
   * kernel's, if it has just killed for want of memory; a shell exits with the same status when
   * that befell what it ran.
   *
   * @param itself whether it is certain that it has ended before it could hear of any wish
   */
  Exit of(Exit exit, boolean itself) {
    boolean sigkill = exit.shellStatus() == Exit.signal(SIGKILL).shellStatus();
    if (sigkill && !killed && exit.cause() != null) {
      return exit; // its control group knows it better
    }
    if (sigkill && !killed && memory.hasKilled()) {
      return exit.withReason(ExitReasons.OUT_OF_MEMORY);
    }
    return ExitClassifier.said(exit, itself, asked);
  }
}
