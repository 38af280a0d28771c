package dev.mosey.policy.lease;

/**
 * The rules on which "at most one" stands. A node always runs under {@link #SAFE}; the explorer
 * switches one off at a time, to show that it would find the fault.
 *
 * @param leases a host runs a guest only under a lease, and the home waits for the last lease to
 *     lapse; else the home takes silence for death
 * @param sourceWaits a source that has asked for the commit stays paused until the home answers;
 *     else it resumes by itself after a while
 * @param homeWaitsAfterOpening a restarted home waits for the leases that it granted before; else
 *     it believes that there were none
 * @param renewsAsDecided while a write is under way a home renews only what that write leaves where
 *     it is; else it renews whatever a host says to run
 */
public record SafetyRules(
    boolean leases, boolean sourceWaits, boolean homeWaitsAfterOpening, boolean renewsAsDecided) {
  /** All in force. */
  public static final SafetyRules SAFE = new SafetyRules(true, true, true);

  /** With the fourth in force. */
  public SafetyRules(boolean leases, boolean sourceWaits, boolean homeWaitsAfterOpening) {
    this(leases, sourceWaits, homeWaitsAfterOpening, true);
  }
}
