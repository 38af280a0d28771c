package dev.mosey.policy.host;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class IdleTrackerTest {
  private final IdleTracker idleness = new IdleTracker(1_000, 0);

  @Test
  void isOverOnceItHasNeitherComputedNorWrittenForSoLong() {
    assertThat(idleness.isOver(5, true, 100)).isFalse();
    assertThat(idleness.isOver(5, true, 1_099)).isFalse();
    assertThat(idleness.isOver(5, true, 1_100)).isTrue();
  }

  @Test
  void beginsAnewWithWhateverItComputesOrWrites() {
    idleness.isOver(5, true, 100);
    assertThat(idleness.isOver(6, true, 1_050)).isFalse();
    idleness.wrote(1_500);
    assertThat(idleness.isOver(6, true, 2_499)).isFalse();
    assertThat(idleness.isOver(6, true, 2_500)).isTrue();
  }

  @Test
  void whoCouldNotWorkWasNotIdle() {
    idleness.isOver(5, true, 100);
    assertThat(idleness.isOver(5, false, 5_000)).isFalse();
    assertThat(idleness.isOver(5, true, 5_999)).isFalse();
    assertThat(idleness.isOver(5, true, 6_000)).isTrue();
  }

  @Test
  void withoutALimitItMayBeIdleForEver() {
    assertThat(new IdleTracker(0, 0).isOver(0, true, Long.MAX_VALUE)).isFalse();
  }
}
