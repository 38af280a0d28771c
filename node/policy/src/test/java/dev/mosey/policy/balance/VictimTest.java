package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceSamples.ALPHA;
import static dev.mosey.policy.balance.BalanceSamples.GAMMA;
import static dev.mosey.policy.balance.BalanceSamples.busy;
import static dev.mosey.policy.balance.BalanceSamples.id;
import static dev.mosey.policy.balance.BalanceSamples.memory;
import static dev.mosey.policy.balance.BalanceSamples.node;
import static dev.mosey.policy.balance.BalanceSamples.pressed;
import static dev.mosey.policy.balance.BalanceSamples.process;
import static dev.mosey.policy.balance.BalanceSamples.situation;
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
class VictimTest {
  /** Must free 1,200 MiB to reach 10% free memory. */
  private static final NodeState FULL = memory(node("alpha", 1), 400);

  /** Half of the memory is free, but the pressure makes the node shed 5% (800 MiB). */
  private static final NodeState PRESSED = pressed(node("alpha", 1), 30);

  private static final List<NodeState> PEERS = List.of(node("beta", 1), node("gamma", 1));
  private static final int HOURS = 20_000;

  private static List<Departure> leave(NodeState self, Candidate... candidates) {
    return leave(Tunes.DEFAULTS, self, PEERS, candidates);
  }

  private static List<Departure> leave(
      Tunes tunes, NodeState self, List<NodeState> peers, Candidate... candidates) {
    return new ThresholdPolicy(tunes)
        .decide(situation(self, peers, candidates), new SplittableRandom(1))
        .departures();
  }

  /** Returns a long-running task whose image, if there is one, is as large as its resident set. */
  private static Candidate resident(int number, MoveMode move, long mb) {
    return process(number, HOURS, move, move.saves() ? mb << 20 : 0, mb << 20);
  }

  private static List<ProcessId> ids(List<Departure> departures) {
    return departures.stream().map(Departure::id).toList();
  }

  @Test
  void whatSavesItsStateLeavesForMemoryBeforeWhatWouldBeginAgain() {
    Candidate restart = resident(1, MoveMode.RESTART, 1_200);
    assertThat(ids(leave(FULL, restart, resident(2, MoveMode.LIVE, 3_000)))).containsExactly(id(2));
    Candidate begun = process(3, 20, MoveMode.RESTART, 0, 1_200L << 20);
    assertThat(ids(leave(FULL, begun, resident(2, MoveMode.LIVE, 3_000))))
        .as("even if the restart would cost less than the live migration's downtime")
        .containsExactly(id(2));
    assertThat(ids(leave(FULL, restart, resident(2, MoveMode.CHECKPOINT, 500))))
        .as("restarts a task only if the others free too little")
        .containsExactly(id(2), id(1));
  }

  @Test
  void ofThoseThatSaveTheCheapestForTheMemoryThatItBringsLeaves() {
    Candidate small = process(1, 60, MoveMode.CHECKPOINT, 5L << 20, 1_300L << 20);
    Candidate large = process(2, 60, MoveMode.CHECKPOINT, 1_250L << 20, 1_250L << 20);
    Candidate tiny = process(3, 60, MoveMode.CHECKPOINT, 1L << 20, 10L << 20);
    assertThat(ids(leave(FULL, tiny, large, small))).containsExactly(id(1));
  }

  @Test
  void aNodeWhoseProcessesStandStillForMemoryShedsBeforeItIsUsedUp() {
    Candidate[] two = {resident(1, MoveMode.LIVE, 900), resident(2, MoveMode.LIVE, 900)};
    List<Departure> departures = leave(PRESSED, two);
    assertThat(departures).hasSize(1);
    assertThat(departures.getFirst().reason()).isEqualTo("memory");
    assertThat(departures.getFirst().figures()).containsEntry("memory_pressure", 30.0);
    assertThat(leave(pressed(node("alpha", 1), 9), two))
        .as("below the memory-pressure threshold")
        .isEmpty();
    Tunes never = Tunes.DEFAULTS.with(Map.of("memory-pressure", "100"), ALPHA);
    assertThat(leave(never, pressed(node("alpha", 1), 100), PEERS, two)).isEmpty();
  }

  @Test
  void forPressureAloneNothingBeginsAgain() {
    assertThat(leave(PRESSED, resident(1, MoveMode.RESTART, 900))).isEmpty();
  }

  @Test
  void nothingIsSentToWhereProcessesStandStillForMemory() {
    List<NodeState> peers = List.of(pressed(node("beta", 0), 30), node("gamma", 0.5));
    Candidate process = resident(1, MoveMode.LIVE, 900);
    assertThat(leave(Tunes.DEFAULTS, FULL, peers, process))
        .extracting(Departure::target)
        .containsExactly(GAMMA);
    assertThat(leave(Tunes.DEFAULTS, node("alpha", 9), peers, process))
        .extracting(Departure::target)
        .containsExactly(GAMMA);
  }

  @Test
  void ofSeveralThatWouldGainTheOneThatComputesGoes() {
    NodeState self = node("alpha", 2);
    List<NodeState> peers = List.of(node("beta", 0));
    Candidate sleeps = busy(process(1, 600), 0.001);
    Candidate computes = busy(process(2, 60), 0.5);
    assertThat(ids(leave(Tunes.DEFAULTS, self, peers, sleeps, computes))).containsExactly(id(2));
    assertThat(ids(leave(Tunes.DEFAULTS, self, peers, process(1, 600), computes)))
        .as("unknown CPU usage counts as CPU-bound")
        .containsExactly(id(1));
    assertThat(ids(leave(Tunes.DEFAULTS, self, peers, sleeps)))
        .as("CPU usage affects only the order")
        .containsExactly(id(1));
  }
}
