package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.ALPHA;
import static dev.mosey.policy.balance.BalanceFixtures.GAMMA;
import static dev.mosey.policy.balance.BalanceFixtures.balanceInput;
import static dev.mosey.policy.balance.BalanceFixtures.candidate;
import static dev.mosey.policy.balance.BalanceFixtures.id;
import static dev.mosey.policy.balance.BalanceFixtures.node;
import static dev.mosey.policy.balance.BalanceFixtures.withBusyCores;
import static dev.mosey.policy.balance.BalanceFixtures.withFreeMemory;
import static dev.mosey.policy.balance.BalanceFixtures.withMemoryPressure;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * Tests which task migrates when memory is short or several tasks would gain. Each node has 16,000
 * MiB.
 */
class VictimSelectionTest {
  /** Must free 1,200 MiB to reach 10% free memory. */
  private static final NodeState LOW_MEMORY_NODE = withFreeMemory(node("alpha", 1), 400);

  /** Half of the memory is free, but the pressure makes the node shed 5% (800 MiB). */
  private static final NodeState PRESSURED_NODE = withMemoryPressure(node("alpha", 1), 30);

  private static final List<NodeState> PEERS = List.of(node("beta", 1), node("gamma", 1));
  private static final int LONG_RUNTIME_SECONDS = 20_000;

  private static List<Departure> departures(NodeState self, Candidate... candidates) {
    return departures(Tunes.DEFAULTS, self, PEERS, candidates);
  }

  private static List<Departure> departures(
      Tunes tunes, NodeState self, List<NodeState> peers, Candidate... candidates) {
    return new ThresholdPolicy(tunes)
        .decide(balanceInput(self, peers, candidates), new SplittableRandom(1))
        .departures();
  }

  /** Returns a long-running task whose image, if there is one, is as large as its resident set. */
  private static Candidate longRunningTask(int jobNumber, MoveMode moveMode, long rssMb) {
    return candidate(
        jobNumber, LONG_RUNTIME_SECONDS, moveMode, moveMode.saves() ? rssMb << 20 : 0, rssMb << 20);
  }

  private static List<ProcessId> ids(List<Departure> departures) {
    return departures.stream().map(Departure::id).toList();
  }

  @Test
  void evictsCheckpointableTaskBeforeRestartableTask() {
    Candidate restart = longRunningTask(1, MoveMode.RESTART, 1_200);
    assertThat(ids(departures(LOW_MEMORY_NODE, restart, longRunningTask(2, MoveMode.LIVE, 3_000))))
        .containsExactly(id(2));
    Candidate newTask = candidate(3, 20, MoveMode.RESTART, 0, 1_200L << 20);
    assertThat(ids(departures(LOW_MEMORY_NODE, newTask, longRunningTask(2, MoveMode.LIVE, 3_000))))
        .as("even if the restart would cost less than the live migration's downtime")
        .containsExactly(id(2));
    assertThat(
            ids(departures(LOW_MEMORY_NODE, restart, longRunningTask(2, MoveMode.CHECKPOINT, 500))))
        .as("restarts a task only if the others free too little")
        .containsExactly(id(2), id(1));
  }

  @Test
  void evictsTaskWithLowestCostPerFreedMemory() {
    Candidate small = candidate(1, 60, MoveMode.CHECKPOINT, 5L << 20, 1_300L << 20);
    Candidate large = candidate(2, 60, MoveMode.CHECKPOINT, 1_250L << 20, 1_250L << 20);
    Candidate tiny = candidate(3, 60, MoveMode.CHECKPOINT, 1L << 20, 10L << 20);
    assertThat(ids(departures(LOW_MEMORY_NODE, tiny, large, small))).containsExactly(id(1));
  }

  @Test
  void shedsTasksUnderPressureBeforeMemoryRunsOut() {
    Candidate[] candidates = {
      longRunningTask(1, MoveMode.LIVE, 900), longRunningTask(2, MoveMode.LIVE, 900)
    };
    List<Departure> departures = departures(PRESSURED_NODE, candidates);
    assertThat(departures).hasSize(1);
    assertThat(departures.getFirst().reason()).isEqualTo("memory");
    assertThat(departures.getFirst().factors()).containsEntry("memory_pressure", 30.0);
    assertThat(departures(withMemoryPressure(node("alpha", 1), 9), candidates))
        .as("below the memory-pressure threshold")
        .isEmpty();
    Tunes pressureDisabled = Tunes.DEFAULTS.with(Map.of("memory-pressure", "100"), ALPHA);
    assertThat(
            departures(
                pressureDisabled, withMemoryPressure(node("alpha", 1), 100), PEERS, candidates))
        .isEmpty();
  }

  @Test
  void memoryPressureAloneNeverRestartsTask() {
    assertThat(departures(PRESSURED_NODE, longRunningTask(1, MoveMode.RESTART, 900))).isEmpty();
  }

  @Test
  void avoidsTargetsUnderMemoryPressure() {
    List<NodeState> peers = List.of(withMemoryPressure(node("beta", 0), 30), node("gamma", 0.5));
    Candidate task = longRunningTask(1, MoveMode.LIVE, 900);
    assertThat(departures(Tunes.DEFAULTS, LOW_MEMORY_NODE, peers, task))
        .extracting(Departure::target)
        .containsExactly(GAMMA);
    assertThat(departures(Tunes.DEFAULTS, node("alpha", 9), peers, task))
        .extracting(Departure::target)
        .containsExactly(GAMMA);
  }

  @Test
  void prefersCpuBoundTask() {
    NodeState self = node("alpha", 2);
    List<NodeState> peers = List.of(node("beta", 0));
    Candidate idleTask = withBusyCores(candidate(1, 600), 0.001);
    Candidate cpuBoundTask = withBusyCores(candidate(2, 60), 0.5);
    assertThat(ids(departures(Tunes.DEFAULTS, self, peers, idleTask, cpuBoundTask)))
        .containsExactly(id(2));
    assertThat(ids(departures(Tunes.DEFAULTS, self, peers, candidate(1, 600), cpuBoundTask)))
        .as("unknown CPU usage counts as CPU-bound")
        .containsExactly(id(1));
    assertThat(ids(departures(Tunes.DEFAULTS, self, peers, idleTask)))
        .as("a sleeping task gains nothing")
        .isEmpty();
  }

  @Test
  void sleepingTaskStaysButStarvedTaskMigrates() {
    assertThat(departures(node("alpha", 6), withBusyCores(candidate(1, 600), 0.002))).isEmpty();
    assertThat(departures(node("alpha", 50), withBusyCores(candidate(1, 600), 0.02))).hasSize(1);
  }
}
