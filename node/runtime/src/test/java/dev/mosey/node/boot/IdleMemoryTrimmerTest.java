package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class IdleMemoryTrimmerTest {
  private long unfinishedTasks;
  private int releases;
  private final IdleMemoryTrimmer trimmer =
      new IdleMemoryTrimmer(() -> unfinishedTasks, () -> releases++);

  private void runIntervals(int... updateCounts) {
    for (int count : updateCounts) {
      trimmer.onTaskUpdates(count);
      trimmer.check();
    }
  }

  @Test
  void releasesOnceAfterEachBurstHasEnded() {
    runIntervals(IdleMemoryTrimmer.UPDATES_MIN, 1, 1);
    assertThat(releases).isZero();
    runIntervals(0, 0, 0);
    assertThat(releases).isEqualTo(1);
    runIntervals(IdleMemoryTrimmer.UPDATES_MIN, 0);
    assertThat(releases).isEqualTo(2);
  }

  @Test
  void addsUpSmallBursts() {
    runIntervals(IdleMemoryTrimmer.UPDATES_MIN - 1, 0, 0);
    assertThat(releases).isZero();
    runIntervals(1, 0);
    assertThat(releases).isEqualTo(1);
  }

  @Test
  void waitsUntilLongQueueHasShrunk() {
    unfinishedTasks = IdleMemoryTrimmer.UNFINISHED_TASKS_MAX + 1;
    runIntervals(IdleMemoryTrimmer.UPDATES_MIN, 0, 0);
    assertThat(releases).isZero();
    unfinishedTasks--;
    runIntervals(0);
    assertThat(releases).isEqualTo(1);
  }
}
