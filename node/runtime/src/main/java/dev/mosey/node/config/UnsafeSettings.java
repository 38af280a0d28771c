package dev.mosey.node.config;

import dev.mosey.policy.lease.SafetyRules;
import java.time.Duration;

/**
 * Test settings that inject rare faults, or disable guarantees to verify that violations are
 * detected. See {@code mosd.unsafe} in {@code reference.conf}.
 *
 * @param rules the enabled rules that keep a task from running twice at once
 * @param sync whether writes are synced to disk before they are acknowledged
 * @param truncateOutput whether stored output is truncated when a task restarts
 * @param messageFaultRate the fraction of messages that are duplicated, and also the fraction that
 *     are delayed
 * @param messageDelayMax the maximum injected delay
 * @param haltAt the simple class name of the effect before which the daemon halts, or empty for
 *     none
 * @param haltCount the occurrence of that effect before which the daemon halts, counted from 1
 */
public record UnsafeSettings(
    SafetyRules rules,
    boolean sync,
    boolean truncateOutput,
    double messageFaultRate,
    Duration messageDelayMax,
    String haltAt,
    int haltCount) {
  private static final int HALT_COUNT_MAX = 1_000_000;

  /** Returns true if any guarantee is disabled or any fault is injected. */
  public boolean isEnabled() {
    return !rules.equals(SafetyRules.SAFE)
        || !sync
        || !truncateOutput
        || messageFaultRate > 0
        || !haltAt.isEmpty();
  }

  static UnsafeSettings read(ConfigSection section) {
    return new UnsafeSettings(
        section.flag("leases") ? SafetyRules.SAFE : new SafetyRules(false, true, false),
        section.flag("sync"),
        section.flag("cut-back"),
        section.number("disorder", 0, 1),
        section.duration("disorder-most", Duration.ofMillis(1), Duration.ofMinutes(1)),
        section.text("halt-at"),
        section.integer("halt-count", 1, HALT_COUNT_MAX));
  }
}
