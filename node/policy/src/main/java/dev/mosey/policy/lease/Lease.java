package dev.mosey.policy.lease;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.wire.ShortLease;
import java.util.Objects;

/**
 * A host's time-limited permission to run a guest.
 *
 * @param deadlineMillis the first instant at which the lease is expired, on the host's boot-time
 *     clock
 * @param witnesses the nodes through which the host may extend the lease, or null if it may not
 * @param shortened the home's request for a shorter duration, or null
 * @param confirmed true once the keeper is known to enforce that duration
 */
public record Lease(
    long deadlineMillis,
    Witnesses witnesses,
    @JsonInclude(JsonInclude.Include.NON_NULL) ShortLease shortened,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean confirmed) {
  /** No lease has been granted, so the guest must wait. */
  public static final Lease NONE = new Lease(Long.MIN_VALUE);

  /** Never expires. Used for tasks on their home's own node, which fail together with the home. */
  public static final Lease UNBOUNDED = new Lease(Long.MAX_VALUE);

  /** Creates a lease of the job's full duration. */
  public Lease(long deadlineMillis, Witnesses witnesses) {
    this(deadlineMillis, witnesses, /* shortened= */ null, /* confirmed= */ false);
  }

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
    return sentMillis < 0 || leaseMillis < 0 ? NONE : new Lease(sentMillis + leaseMillis);
  }

  /** True if the lease is valid at this time on the host's boot-time clock. */
  public boolean isValidAt(long bootMillis) {
    return bootMillis < deadlineMillis;
  }

  /** Applies a later lease of the same attempt. Only a new {@link ShortLease} shortens a lease. */
  public Lease max(Lease other) {
    boolean isSameDuration = Objects.equals(shortened, other.shortened);
    return new Lease(
        isSameDuration || other.shortened == null
            ? Math.max(deadlineMillis, other.deadlineMillis)
            : other.deadlineMillis,
        witnesses == null ? other.witnesses : witnesses,
        other.shortened,
        isSameDuration && (confirmed || other.confirmed));
  }

  /** Returns a copy that ends at this time. */
  public Lease until(long newDeadlineMillis) {
    return new Lease(newDeadlineMillis, witnesses, shortened, confirmed);
  }

  /** Returns a copy whose shorter duration the keeper enforces. */
  public Lease asConfirmed() {
    return new Lease(deadlineMillis, witnesses, shortened, /* confirmed= */ true);
  }

  /** Returns the duration of one renewal or extension. */
  public long durationMillis(JobSpec spec) {
    return shortened == null ? spec.leaseMillis() : shortened.millis();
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
