package dev.mosey.policy.lease;

/**
 * The rules that guarantee that at most one attempt of a task runs at a time. Real nodes always use
 * {@link #SAFE}. The explorer disables one rule at a time to show that it detects the resulting
 * violation.
 *
 * @param enforcesLeases guests run only under a lease, and the home waits for the last lease to
 *     expire; if false, the home assumes that an unreachable host is dead
 * @param sourceAwaitsCommit a migration source that has requested the commit stays paused until the
 *     home replies; if false, it resumes after a timeout
 * @param homeWaitsAfterRestart a restarted home waits for its earlier leases to expire; if false,
 *     it assumes that there were none
 * @param validatesRenewals during a journal write, the home renews only placements that the write
 *     leaves unchanged; if false, it renews every reported task
 * @param disabledRule the one protocol rule that is not enforced, or null
 */
public record SafetyRules(
    boolean enforcesLeases,
    boolean sourceAwaitsCommit,
    boolean homeWaitsAfterRestart,
    boolean validatesRenewals,
    ProtocolRule disabledRule) {
  /** Enables all rules. */
  public static final SafetyRules SAFE =
      new SafetyRules(true, true, true, true, /* disabledRule= */ null);

  /** Returns a copy with {@code enforcesLeases} disabled. */
  public SafetyRules withoutLeases() {
    return new SafetyRules(
        false, sourceAwaitsCommit, homeWaitsAfterRestart, validatesRenewals, disabledRule);
  }

  /** Returns a copy with {@code sourceAwaitsCommit} disabled. */
  public SafetyRules withoutCommitWait() {
    return new SafetyRules(
        enforcesLeases, false, homeWaitsAfterRestart, validatesRenewals, disabledRule);
  }

  /** Returns a copy with {@code homeWaitsAfterRestart} disabled. */
  public SafetyRules withoutRestartWait() {
    return new SafetyRules(
        enforcesLeases, sourceAwaitsCommit, false, validatesRenewals, disabledRule);
  }

  /** Returns a copy with {@code validatesRenewals} disabled. */
  public SafetyRules withoutRenewalValidation() {
    return new SafetyRules(
        enforcesLeases, sourceAwaitsCommit, homeWaitsAfterRestart, false, disabledRule);
  }

  /** Returns a copy that enforces all protocol rules except this one. */
  public SafetyRules without(ProtocolRule rule) {
    return new SafetyRules(
        enforcesLeases, sourceAwaitsCommit, homeWaitsAfterRestart, validatesRenewals, rule);
  }

  /** True unless the rule is disabled. */
  public boolean enforces(ProtocolRule rule) {
    return rule != disabledRule;
  }
}
