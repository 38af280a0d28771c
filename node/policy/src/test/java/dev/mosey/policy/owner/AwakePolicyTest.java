package dev.mosey.policy.owner;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class AwakePolicyTest {
  private static final long MINUTE = 60_000;
  private static final AwakePolicy.Sample BUSY = new AwakePolicy.Sample(true, false, false, false);
  private static final AwakePolicy.Sample IDLE = new AwakePolicy.Sample(false, false, false, false);

  private final AwakePolicy policy = new AwakePolicy(10 * MINUTE);

  @Test
  void blocksWhileTasksRunAndAcrossShortGaps() {
    assertThat(policy.update(IDLE, 0)).isEqualTo(AwakePolicy.Locks.NONE);
    assertThat(policy.update(BUSY, 1)).isEqualTo(AwakePolicy.Locks.ALL);
    assertThat(policy.update(IDLE, 10_000)).isEqualTo(AwakePolicy.Locks.ALL);
    assertThat(policy.update(IDLE, MINUTE)).isEqualTo(AwakePolicy.Locks.NONE);
  }

  @Test
  void neverBlocksOnBatteryOrAgainstUserAtScreen() {
    assertThat(policy.update(new AwakePolicy.Sample(true, false, true, false), 0))
        .isEqualTo(AwakePolicy.Locks.NONE);
    assertThat(policy.update(new AwakePolicy.Sample(true, false, false, true), 0))
        .isEqualTo(AwakePolicy.Locks.DESKTOP);
  }

  @Test
  void suspendsOnlyAfterTasksOrWakingAndOnceNobodyUsesMachine() {
    assertThat(policy.takeSuspension(() -> Long.MAX_VALUE, 20 * MINUTE)).isFalse();
    policy.update(BUSY, 20 * MINUTE);
    assertThat(policy.takeSuspension(() -> Long.MAX_VALUE, 29 * MINUTE)).isFalse();
    assertThat(policy.takeSuspension(() -> MINUTE, 30 * MINUTE)).isFalse();
    assertThat(policy.takeSuspension(() -> 10 * MINUTE, 39 * MINUTE)).isTrue();

    policy.onResumed(100 * MINUTE);
    policy.update(new AwakePolicy.Sample(false, true, false, false), 105 * MINUTE);
    assertThat(policy.takeSuspension(() -> Long.MAX_VALUE, 114 * MINUTE)).isFalse();
    assertThat(policy.takeSuspension(() -> Long.MAX_VALUE, 115 * MINUTE)).isTrue();
  }

  @Test
  void neverSuspendsWithoutSetting() {
    AwakePolicy server = new AwakePolicy(0);
    server.update(BUSY, 0);
    assertThat(server.takeSuspension(() -> Long.MAX_VALUE, 1_000 * MINUTE)).isFalse();
  }
}
