package dev.mosey.policy.lease;

import static org.assertj.core.api.Assertions.assertThat;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.LongRange;
import org.junit.jupiter.api.Test;

class LeaseTest {
  private static final LeaseRules RULES = new LeaseRules(0.01, 0);

  /**
   * When the home considers a lease expired, the lease has also expired on the host, for any
   * message delay and any clock drift within the bound.
   */
  @Property(seed = "1")
  void leaseNeverExpiresOnHomeBeforeHost(
      @ForAll @LongRange(min = 2_000, max = 600_000) long leaseMillis,
      @ForAll @LongRange(min = 0, max = 990) long driftPer100k,
      @ForAll @LongRange(min = 0, max = 100_000) long delayMillis) {
    double hostMillisPerHomeMilli = 1 / (1 + driftPer100k / 100_000.0);
    long sentAtHost = 5_000;
    long receivedAtHome = 70_000 + delayMillis;
    GrantedLeases<String> grants = new GrantedLeases<>();
    grants.grant("p", 1, leaseMillis, receivedAtHome, RULES);
    long expiryAtHome = grants.latestGrant("p", 1).untilMillis();
    Lease hostLease = Lease.granted(sentAtHost, leaseMillis);
    double hostClockAtExpiry = sentAtHost + (expiryAtHome - 70_000) * hostMillisPerHomeMilli;
    assertThat(hostLease.isValidAt((long) Math.ceil(hostClockAtExpiry))).isFalse();
  }

  @Test
  void leaseRunsFromSendTimeToExclusiveDeadline() {
    Lease lease = Lease.granted(100, 50);
    assertThat(lease.isValidAt(149)).isTrue();
    assertThat(lease.isValidAt(150)).isFalse();
    assertThat(lease.remainingMillis(120)).isEqualTo(30);
    assertThat(lease.remainingMillis(200)).isZero();
  }

  @Test
  void ordersForUnknownReportGrantNoTimedLease() {
    assertThat(Lease.granted(-1, 50)).isEqualTo(Lease.NONE);
    assertThat(Lease.granted(-1, 0)).isEqualTo(Lease.UNBOUNDED);
  }

  @Test
  void renewalNeverShortensLease() {
    Lease longerLease = Lease.granted(100, 50);
    assertThat(longerLease.max(Lease.granted(90, 50))).isEqualTo(longerLease);
    GrantedLeases<String> grants = new GrantedLeases<>();
    grants.grant("p", 1, 1_000, 500, RULES);
    grants.grant("p", 1, 1_000, 100, RULES);
    assertThat(grants.latestGrant("p", 1).untilMillis()).isEqualTo(1_510);
  }

  @Test
  void grantAppliesToOneAttemptOnly() {
    GrantedLeases<String> grants = new GrantedLeases<>();
    grants.grant("p", 1, 1_000, 500, RULES);
    assertThat(grants.latestGrant("p", 2)).isNull();
  }
}
