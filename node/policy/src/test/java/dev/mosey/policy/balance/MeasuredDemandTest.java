package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.BETA;
import static dev.mosey.policy.balance.BalanceFixtures.balanceInput;
import static dev.mosey.policy.balance.BalanceFixtures.candidate;
import static dev.mosey.policy.balance.BalanceFixtures.forced;
import static dev.mosey.policy.balance.BalanceFixtures.node;
import static dev.mosey.policy.balance.BalanceFixtures.withWorkers;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.load.CpuUsage;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class MeasuredDemandTest {
  private static final Candidate TASK = candidate(1, 600);

  private static List<NodeName> targets(NodeState self, List<NodeState> peers, Candidate... tasks) {
    return BalancePolicy.of(Tunes.DEFAULTS)
        .decide(balanceInput(self, peers, tasks), new SplittableRandom(1))
        .departures()
        .stream()
        .map(BalanceDecision.Departure::target)
        .toList();
  }

  @Test
  void parallelTaskDoesNotFleeFromItsOwnLoad() {
    NodeState self = node("alpha", 3.2, 1, 2, 0);
    assertThat(targets(self, List.of(node("beta", 0, 1, 2, 0)), withWorkers(TASK, 6))).isEmpty();
    assertThat(targets(self, List.of(node("beta", 0, 1, 8, 0)), withWorkers(TASK, 6)))
        .containsExactly(BETA);
  }

  @Test
  void parallelTaskKeepsManyCoresOverFewFasterOnes() {
    assertThat(
            targets(
                node("alpha", 0.75, 1, 16, 0),
                List.of(node("beta", 0, 2, 4, 0)),
                withWorkers(TASK, 12)))
        .isEmpty();
  }

  @Test
  void serialTaskLeavesServerIfDesktopIsFasterByDifferential() {
    NodeState server = node("alpha", 1.0 / 16, 1, 16, 0);
    assertThat(targets(server, List.of(node("beta", 0, 2, 4, 0)), TASK)).containsExactly(BETA);
    assertThat(targets(server, List.of(node("beta", 0, 1.1, 4, 0)), TASK)).isEmpty();
  }

  @Test
  void onlyForcedTaskMigratesToNodeWithoutFreeSlot() {
    NodeState full =
        new NodeState(new HostId(BETA, 1), 1, 1, 1, 1, 1, Resources.NONE, 0, 0, true, 0, 60_000);
    assertThat(targets(node("alpha", 4), List.of(full), TASK)).isEmpty();
    assertThat(targets(node("alpha", 4), List.of(full), forced(TASK))).containsExactly(BETA);
  }

  @Test
  void usageFollowsPhasesWithinSeconds() {
    CpuUsage usage = CpuUsage.NONE;
    for (int second = 0; second <= 3_600; second++) {
      usage = usage.withSample(0, 0, second * 1_000L);
    }
    assertThat(usage.busyCores()).isZero();
    assertThat(usage.demand(Resources.NONE)).isEqualTo(1);
    // Six threads share two cores.
    for (int second = 1; second <= 7; second++) {
      usage = usage.withSample(second * 2_000L, 6, 3_600_000 + second * 1_000L);
    }
    assertThat(usage.busyCores()).isBetween(1.8, 2.0);
    assertThat(usage.demand(Resources.NONE)).isEqualTo(6);
    assertThat(usage.demand(Resources.of(8, 0))).isEqualTo(8);
  }
}
