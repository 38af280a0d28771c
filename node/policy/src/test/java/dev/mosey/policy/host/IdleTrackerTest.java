package dev.mosey.policy.host;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class IdleTrackerTest {
  private final IdleTracker tracker = new IdleTracker(1_000, 0);

  @Test
  void expiresWithoutCpuUsageOrOutput() {
    assertThat(tracker.checkIdleLimit(5, true, 100)).isFalse();
    assertThat(tracker.checkIdleLimit(5, true, 1_099)).isFalse();
    assertThat(tracker.checkIdleLimit(5, true, 1_100)).isTrue();
  }

  @Test
  void cpuUsageOrOutputResetsTimer() {
    tracker.checkIdleLimit(5, true, 100);
    assertThat(tracker.checkIdleLimit(6, true, 1_050)).isFalse();
    tracker.recordOutput(1_500);
    assertThat(tracker.checkIdleLimit(6, true, 2_499)).isFalse();
    assertThat(tracker.checkIdleLimit(6, true, 2_500)).isTrue();
  }

  @Test
  void suspendedTimeDoesNotCountAsIdle() {
    tracker.checkIdleLimit(5, true, 100);
    assertThat(tracker.checkIdleLimit(5, false, 5_000)).isFalse();
    assertThat(tracker.checkIdleLimit(5, true, 5_999)).isFalse();
    assertThat(tracker.checkIdleLimit(5, true, 6_000)).isTrue();
  }

  @Test
  void zeroLimitNeverExpires() {
    assertThat(new IdleTracker(0, 0).checkIdleLimit(0, true, Long.MAX_VALUE)).isFalse();
  }
}
