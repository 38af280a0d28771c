package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.assertj.core.api.Assertions.withinPercentage;

import dev.mosey.sim.replay.MachineList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the schedules of batch jobs with start times that follow from each policy's rules. */
class BatchSchedulingTest {
  private final Tasks tasks = new Tasks();

  private void submit(String user, int home, int arrival, int cores, int run, int limit) {
    tasks.addJob(new BatchJob(user, tasks.size(), 1, cores, 1_000L * limit), arrival, run, 0, home);
  }

  private void submit(int arrival, int cores, int run, int limit) {
    submit("ann", 0, arrival, cores, run, limit);
  }

  private Scenario scenario(String machines) {
    return new Scenario(
        "test", MachineList.parse(machines).machines(), tasks, true, 1, Network.LOCAL, List.of());
  }

  private Simulation.Result replay(String machines, String policy) {
    return Simulation.replay(scenario(machines), policy, Map.of(), 1);
  }

  private String starts(String machines, String policy) {
    TaskTimes times = replay(machines, policy).times();
    return IntStream.range(0, tasks.size())
        .mapToObj(task -> String.valueOf((long) times.startSeconds(task)))
        .collect(Collectors.joining(" "));
  }

  @Test
  void hyperthreadsSlowTasksDown() {
    for (int i = 0; i < 8; i++) {
      submit(0, 1, 100, 0);
    }
    assertThat(replay("1x8/4", "easy").times().finishSeconds(0)).isCloseTo(160, within(1.0));
  }

  @Test
  void placesTasksOnSlowerIdleServerBeforeHyperthreads() {
    for (int i = 0; i < 12; i++) {
      submit(i, 1, 1_000, 0);
    }
    TaskTimes times = replay("1x16/8@1.2,1x8", "opportunity-cost").times();
    // Twelve tasks on the desktop would need 1,111 s each.
    assertThat(IntStream.range(0, 12).mapToDouble(times::finishSeconds).max().orElseThrow())
        .isLessThan(1_020);
  }

  @ParameterizedTest
  @CsvSource({
    "fcfs, 0 1000 1100 1100 1100",
    "easy, 0 1000 1100 1100 4",
    "static, 0 1000 1100 1100 4"
  })
  void backfillsByTimeLimitRatherThanRunTime(String policy, String expected) {
    submit(0, 3, 1_000, 1_000);
    submit(1, 4, 100, 100);
    submit(2, 1, 10, 2_000);
    submit(3, 1, 10, 0);
    submit(4, 1, 10, 996);
    assertThat(starts("1x4", policy)).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"easy", "static"})
  void longJobsShareOnlyCoresThatReservedJobLeaves(String policy) {
    submit(0, 4, 100, 100);
    submit(1, 6, 100, 100);
    submit(2, 2, 900, 900);
    submit(2, 2, 900, 900);
    assertThat(starts("1x8", policy)).isEqualTo("0 100 2 200");
  }

  @ParameterizedTest
  @ValueSource(strings = {"fcfs", "easy", "static", "opportunity-cost"})
  void smallJobsLeaveWholeMachineForWideJob(String policy) {
    for (int i = 0; i < 4; i++) {
      submit(i, 2, 100, 0);
    }
    submit(4, 8, 100, 0);
    assertThat(starts("2x8", policy)).isEqualTo("0 1 2 3 4");
  }

  @Test
  void easyReservesMachineThatIsFreeSoonest() {
    submit(0, 5, 900, 900);
    submit(0, 6, 100, 100);
    submit(1, 8, 50, 50);
    submit(2, 2, 500, 500);
    assertThat(starts("2x8", "easy")).isEqualTo("0 0 100 2");
  }

  @ParameterizedTest
  @ValueSource(strings = {"fcfs", "easy", "static"})
  void waitsForMemory(String policy) {
    tasks.addJob(new BatchJob("ann", 0, 2, 1, 0), 0, 100, 600, 0);
    assertThat(starts("1x4:1G", policy)).isEqualTo("0 100");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void lightUserOvertakesHeavyUserFromAnyHome(int home) {
    submit("ann", 0, 0, 4, 100, 0);
    submit("ann", 0, 1, 4, 100, 0);
    submit("bob", home, 2, 4, 100, 0);
    assertThat(starts("1x4,1x1", "static")).isEqualTo("0 200 100");
    assertThat(starts("1x4,1x1", "easy")).isEqualTo("0 100 200");
  }

  @Test
  void migratesToFastMachineAfterYearOfIdleTime() {
    int year = 365 * 86_400;
    submit(year, 4, 200, 0);
    submit(year + 1, 4, 1_099, 0);
    assertThat(replay("1x4,1x4@2", "easy").times().finishSeconds(1) - year).isEqualTo(1_100);
    // The fast machine is free after 100 s, and needs 500 s for the remaining work.
    assertThat(replay("1x4,1x4@2", "opportunity-cost").times().finishSeconds(1) - year)
        .isBetween(600.0, 603.0);
  }

  @Test
  void statisticsCountSplitJobOnce() {
    tasks.addJob(new BatchJob("ann", 0, 2, 4, 0), 0, 100, 0, 0);
    submit(50, 2, 5, 0);
    // Waits are 100 and 150, turnarounds 200 and 155, and slowdowns 200 / 100 and 155 / 10.
    assertThat(QueueStatistics.of(scenario("1x4"), replay("1x4", "fcfs")))
        .isEqualTo(new QueueStatistics(2, 125, 150, 177.5, 8.75, 810.0 / 820));
  }

  @Test
  void skippingIdleTimeBarelyChangesResult() {
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < 60; i++) {
      int run = 10 + random.nextInt(300);
      submit("user" + i % 3, i % 3, 60 * i, 2 << random.nextInt(2), run, 4 * run);
    }
    String machines = "1x4@0.5,1x4,1x4@1.5";
    SimulationResult stepped =
        Simulation.run(scenario(machines), "opportunity-cost", Map.of(), 1).statistics();
    assertThat(stepped.movesPerTask()).isGreaterThan(0.1);
    assertThat(replay(machines, "opportunity-cost").statistics().meanResponseSeconds())
        .isCloseTo(stepped.meanResponseSeconds(), withinPercentage(3));
  }
}
