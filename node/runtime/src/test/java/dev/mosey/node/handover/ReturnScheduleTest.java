package dev.mosey.node.handover;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ReturnScheduleTest {
  private static final Map<Long, Integer> IDLE = Map.of();

  private final ReturnSchedule schedule = new ReturnSchedule(0);

  private boolean returnAt(Map<Long, Integer> progress, long startMillis, long endMillis) {
    assertThat(schedule.poll(progress, startMillis)).isTrue();
    return schedule.complete(schedule.begin(progress, startMillis), endMillis);
  }

  @Test
  void resultsReturnWhenTasksFinishButLeaveTimeForTheJobs() {
    returnAt(Map.of(1L, 0), 1_000, 2_000);
    assertThat(schedule.poll(Map.of(1L, 1), 5_000)).as("during the pause").isFalse();
    assertThat(schedule.poll(Map.of(1L, 0), 20_000)).as("without news").isFalse();
    assertThat(schedule.poll(Map.of(1L, 1), 21_000)).isTrue();
  }

  @Test
  void lastResultsReturnAtOnceAndAreConfirmedLater() {
    returnAt(Map.of(1L, 0), 1_000, 2_000);
    assertThat(returnAt(IDLE, 3_000, 4_000)).isFalse();
    assertThat(schedule.poll(IDLE, 8_000)).isFalse();
    assertThat(returnAt(IDLE, 11_000, 12_000)).isTrue();
  }

  @Test
  void noticesFinishedWorkBesideOtherJobs() {
    Map<Long, Integer> other = Map.of(1L, 3);
    assertThat(schedule.hasFinishedWork(other)).as("after a restart").isTrue();
    returnAt(other, 1_000, 2_000);
    assertThat(schedule.hasFinishedWork(other)).isFalse();
    assertThat(schedule.hasFinishedWork(Map.of(1L, 4))).isTrue();

    schedule.onJobAdmitted();
    assertThat(schedule.hasFinishedWork(Map.of(1L, 3, 2L, 0))).as("a new job").isFalse();
    assertThat(schedule.hasFinishedWork(Map.of(1L, 3, 2L, 1))).as("its first task").isTrue();
    assertThat(schedule.hasFinishedWork(other)).as("its end").isTrue();

    schedule.fail(schedule.begin(other, 3_000), /* hasProblem= */ true, 4_000);
    assertThat(schedule.hasFinishedWork(other)).isTrue();
  }

  @Test
  void jobThatIsRetriedDuringAReturnNeedsAnother() {
    ReturnSchedule.Pass pass = schedule.begin(IDLE, 60_000);
    schedule.onUse(Set.of(7L), 60_500);

    assertThat(schedule.complete(pass, 61_000)).isFalse();
    assertThat(pass.unfinishedJobs()).containsExactly(7L);
    assertThat(schedule.poll(IDLE, 62_000)).isTrue();
  }

  @Test
  void interruptedReturnIsRepeatedSoonerThanABlockedOne() {
    Map<Long, Integer> progress = Map.of(1L, 3);
    schedule.fail(schedule.begin(progress, 0), /* hasProblem= */ false, 1_000);
    assertThat(schedule.poll(progress, 2_000)).isTrue();
    schedule.fail(schedule.begin(progress, 2_000), /* hasProblem= */ true, 3_000);
    assertThat(schedule.poll(progress, 60_000)).isFalse();
    assertThat(schedule.poll(progress, 63_000)).isTrue();
  }
}
