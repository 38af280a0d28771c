package dev.mosey.policy.lease;

/**
 * Determines how long a home waits for a granted lease to expire. The host measures a lease from
 * sending its report, and the home from receiving that report, each on its own boot-time clock. The
 * home therefore starts later, and has to allow only for clock drift, not for clock offset.
 *
 * @param drift the maximum relative difference between two machines' clock rates, from 0 to 0.1
 * @param marginMillis extra time for the keeper's kill to take effect; not negative
 * @param requiresLocalLeases true if tasks on the home's own node also need leases, because another
 *     node can take over the job records
 * @param startLeaseMillis the longest lease of an attempt that its host has not confirmed
 */
public record LeaseRules(
    double drift, long marginMillis, boolean requiresLocalLeases, long startLeaseMillis) {
  /** The default for unconfirmed attempts, which lets them run elsewhere within 30 s. */
  public static final long START_LEASE_MILLIS = 20_000;

  /** The defaults: 1% drift and 250 ms for the kill. */
  public static final LeaseRules DEFAULTS = new LeaseRules(0.01, 250);

  /** Creates the rules for a home whose job records no other node can open. */
  public LeaseRules(double drift, long marginMillis) {
    this(drift, marginMillis, false, START_LEASE_MILLIS);
  }

  /** Checks the ranges. */
  public LeaseRules {
    if (!(drift >= 0 && drift <= 0.1) || marginMillis < 0) {
      throw new IllegalArgumentException(
          "clock drift must be 0 to 0.1 and the margin at least 0 ms, were "
              + drift
              + " and "
              + marginMillis);
    }
  }

  /**
   * Returns how long the home waits on its own clock for a lease of duration L: {@code L (1 +
   * drift) + margin}.
   */
  public long homeWaitMillis(long leaseMillis) {
    return leaseMillis + (long) Math.ceil(leaseMillis * drift) + marginMillis;
  }
}
