package dev.mosey.policy.lease;

/**
 * The rules that guarantee that at most one attempt of a task runs at a time. Real nodes always use
 * {@link #SAFE}. The explorer disables one rule at a time to show that it detects the resulting
 * violation.
 *
 * @param leases guests run only under a lease, and the home waits for the last lease to expire; if
 *     false, the home assumes that an unreachable host is dead
 * @param sourceWaits a migration source that has requested the commit stays paused until the home
 *     replies; if false, it resumes after a timeout
 * @param homeWaitsAfterOpening a restarted home waits for its earlier leases to expire; if false,
 *     it assumes that there were none
 * @param renewsAsDecided during a journal write, the home renews only placements that the write
 *     leaves unchanged; if false, it renews every reported task
 */
public record SafetyRules(
    boolean leases, boolean sourceWaits, boolean homeWaitsAfterOpening, boolean renewsAsDecided) {
  /** Enables all rules. */
  public static final SafetyRules SAFE = new SafetyRules(true, true, true);

  /** Creates rules with {@code renewsAsDecided} enabled. */
  public SafetyRules(boolean leases, boolean sourceWaits, boolean homeWaitsAfterOpening) {
    this(leases, sourceWaits, homeWaitsAfterOpening, true);
  }
}
