package dev.mosey.node.config;

import dev.mosey.policy.lease.SafetyRules;
import java.time.Duration;

/**
 * Test settings that inject rare faults, or disable guarantees to verify that violations are
 * detected ({@code mosd.unsafe}).
 *
 * @param rules the enabled rules that keep a task from running twice at once
 * @param truncateOutput the setting {@code cut-back}
 * @param messageFaultRate the setting {@code disorder}
 * @param messageDelayMax the setting {@code disorder-most}
 */
public record UnsafeSettings(
    SafetyRules rules,
    boolean sync,
    boolean truncateOutput,
    double messageFaultRate,
    Duration messageDelayMax,
    String haltAt,
    int haltCount) {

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
        section.flag("leases")
            ? SafetyRules.SAFE
            : SafetyRules.SAFE.withoutLeases().withoutRestartWait(),
        section.flag("sync"),
        section.flag("cut-back"),
        section.number("disorder"),
        section.duration("disorder-most"),
        section.text("halt-at"),
        section.integer("halt-count"));
  }
}
