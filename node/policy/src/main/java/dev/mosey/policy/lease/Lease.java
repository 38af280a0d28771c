package dev.mosey.policy.lease;

import dev.mosey.protocol.job.Witnesses;

/**
 * A host's time-limited permission to run a guest.
 *
 * @param deadlineMillis the first instant at which the lease is expired, on the host's boot-time
 *     clock
 * @param witnesses the nodes through which the host may extend the lease, or null if it may not
 */
public record Lease(long deadlineMillis, Witnesses witnesses) {
  /** No lease has been granted, so the guest must wait. */
  public static final Lease NONE = new Lease(Long.MIN_VALUE);

  /** Never expires. Used for tasks on their home's own node, which fail together with the home. */
  public static final Lease UNBOUNDED = new Lease(Long.MAX_VALUE);

  /** Creates a lease that only the home can renew. */
  public Lease(long deadlineMillis) {
    this(deadlineMillis, /* witnesses= */ null);
  }

  /**
   * Returns the lease that an order grants.
   *
   * @param sentMillis when the report being answered was sent, on the host's boot-time clock;
   *     negative if that report is unknown
   * @param leaseMillis the granted duration, or 0 for an unbounded lease
   */
  public static Lease granted(long sentMillis, long leaseMillis) {
    if (leaseMillis == 0) {
      return UNBOUNDED;
    }
    return sentMillis < 0 ? NONE : new Lease(sentMillis + leaseMillis);
  }

  /** True if the lease is valid at this time on the host's boot-time clock. */
  public boolean isValidAt(long bootMillis) {
    return bootMillis < deadlineMillis;
  }

  /** Merges two leases of one attempt. A granted lease is never shortened. */
  public Lease max(Lease other) {
    return new Lease(
        Math.max(deadlineMillis, other.deadlineMillis),
        witnesses == null ? other.witnesses : witnesses);
  }

  /** True if the lease has an expiry time. */
  public boolean isBounded() {
    return deadlineMillis != Long.MAX_VALUE;
  }

  /** Returns the remaining time, or 0 if the lease has expired. */
  public long remainingMillis(long bootMillis) {
    return isValidAt(bootMillis) ? deadlineMillis - bootMillis : 0;
  }
}
