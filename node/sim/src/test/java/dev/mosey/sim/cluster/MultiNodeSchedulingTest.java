package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.sim.replay.MachineList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the daemon's placement and reservations for jobs that need several machines at once. */
@Timeout(value = 100, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class MultiNodeSchedulingTest {
  private final Tasks tasks = new Tasks();

  /** Returns the job's first task. The time limit equals the run time. */
  private int submit(String user, int home, int arrival, int nodes, int cores, int seconds) {
    int first = tasks.size();
    tasks.addJob(
        new BatchJob(user, first, nodes, cores, 1_000L * seconds, nodes > 1),
        arrival,
        seconds,
        0,
        home);
    return first;
  }

  private TaskTimes replay(String machines, String policy) {
    return Simulation.replay(
            new Scenario(
                "test",
                MachineList.parse(machines).machines(),
                tasks,
                true,
                1,
                Network.LOCAL,
                List.of()),
            policy,
            Map.of(),
            1)
        .times();
  }

  @ParameterizedTest
  @CsvSource({"easy, 0", "static, 0", "static, 1"})
  void backfillsAnIdleNodeUntilTheLastIsFree(String policy, int home) {
    submit("ann", 0, 0, 1, 4, 1_000);
    int wide = submit("ann", 0, 10, 2, 4, 100);
    int tooLong = submit("ann", home, 20, 1, 1, 2_000);
    int brief = submit("ann", home, 30, 1, 4, 900);

    TaskTimes times = replay("2x4", policy);

    assertThat(
            Stream.of(wide, wide + 1, tooLong, brief).map(task -> (int) times.startSeconds(task)))
        .containsExactly(1_000, 1_000, 1_100, 30);
  }

  @Test
  void smallJobsOfOtherHomesDoNotStarveAWideJob() {
    int wide = 0;
    for (int second = 0; second < 600; second += 5) {
      submit("ann", 1 + second % 2, second, 1, 1, 100);
      wide = second == 200 ? submit("ann", 0, second, 3, 4, 10) : wide;
    }

    assertThat(replay("3x4", "static").startSeconds(wide)).isLessThan(305);
  }

  @Test
  void lightUserOvertakesHeavyUser() {
    submit("ann", 0, 0, 2, 4, 100);
    int heavy = submit("ann", 0, 10, 2, 4, 100);
    int light = submit("bob", 1, 20, 2, 4, 100);

    TaskTimes times = replay("2x4", "static");

    assertThat(Stream.of(light, heavy).map(task -> (int) times.startSeconds(task)))
        .containsExactly(100, 200);
  }

  /** The idle machine commits to ann's job, and the busy one prefers bob's. */
  @Test
  void hostsThatSawDifferentRequestsFirstDoNotDeadlock() {
    submit("ann", 0, 0, 1, 4, 100);
    submit("ann", 0, 10, 2, 4, 100);
    submit("bob", 1, 20, 2, 4, 100);

    TaskTimes times = replay("2x4", "static");

    assertThat(IntStream.range(0, tasks.size()).mapToDouble(times::finishSeconds))
        .allMatch(seconds -> seconds < 305);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void competingHomesKeepTheClusterBusy(int seed) {
    SplittableRandom random = new SplittableRandom(seed);
    for (int job = 0; job < 40; job++) {
      submit("user" + job % 4, job % 4, job / 4, 1 + random.nextInt(4), 1 + random.nextInt(4), 20);
    }

    TaskTimes times = replay("4x4", "static");

    assertThat(IntStream.range(0, tasks.size()).mapToDouble(times::finishSeconds))
        .allMatch(seconds -> seconds < 30 * 20);
  }

  @Test
  void runsAtTheSpeedOfTheSlowestNode() {
    submit("ann", 0, 0, 2, 4, 100);

    TaskTimes times = replay("1x4,1x4@2", "opportunity-cost");

    assertThat(Stream.of(0, 1).map(task -> (int) times.finishSeconds(task))).containsOnly(100);
  }
}
