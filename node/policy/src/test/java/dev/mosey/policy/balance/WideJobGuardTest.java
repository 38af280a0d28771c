package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.balanceInput;
import static dev.mosey.policy.balance.BalanceFixtures.candidate;
import static dev.mosey.policy.balance.BalanceFixtures.id;
import static dev.mosey.policy.balance.BalanceFixtures.withRequest;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class WideJobGuardTest {
  private static final NodeState DESKTOP = machine("alpha", 8, 0.5, 1, 8);
  private static final NodeState IDLE_SERVER = machine("beta", 32, 2, 0, 0);
  private static final NodeState SERVER_WITH_WIDE_JOB = machine("gamma", 32, 2, 1, 32);
  private static final Resources EIGHT_CORES = Resources.of(8, 0);

  private static NodeState machine(String name, int cores, double speed, int tasks, int reserved) {
    return new NodeState(
        new HostId(NodeName.of(name), 1),
        reserved / (cores * speed),
        speed,
        cores,
        cores,
        tasks,
        Resources.of(cores - reserved, 8_000),
        16_000,
        8_000,
        true,
        0,
        3_600_000);
  }

  private static BalanceDecision decide(Resources request, NodeState self, NodeState... peers) {
    BalanceInput input =
        balanceInput(self, List.of(peers), withRequest(candidate(1, 600), request));
    return new OpportunityCostPolicy(Tunes.DEFAULTS)
        .observe(List.of(peers), 0)
        .decide(input, new SplittableRandom(1));
  }

  @Test
  void keepsLargeNodeFreeWhileWideJobsRun() {
    BalanceDecision decision = decide(EIGHT_CORES, DESKTOP, IDLE_SERVER, SERVER_WITH_WIDE_JOB);
    assertThat(decision.departures()).isEmpty();
    assertThat(decision.stays().get(id(1)).reason()).isEqualTo(StayReason.WIDE_JOBS);
  }

  @Test
  void usesFasterNodeThatIsTooSmallForWideJobs() {
    NodeState workstation = machine("delta", 16, 1, 0, 0);
    assertThat(
            decide(EIGHT_CORES, DESKTOP, IDLE_SERVER, SERVER_WITH_WIDE_JOB, workstation)
                .departures())
        .extracting(Departure::target)
        .containsExactly(workstation.name());
  }

  @Test
  void keepsMediumNodeFreeForMediumJobsBesideWiderOnes() {
    NodeState workstation = machine("delta", 16, 1, 0, 0);
    NodeState busyWorkstation = machine("epsilon", 16, 1, 1, 16);
    assertThat(
            decide(EIGHT_CORES, DESKTOP, SERVER_WITH_WIDE_JOB, busyWorkstation, workstation)
                .departures())
        .isEmpty();
  }

  @Test
  void usesLargeNodeIfAllTasksFitThisNode() {
    assertThat(
            decide(EIGHT_CORES, DESKTOP, IDLE_SERVER, machine("gamma", 32, 2, 4, 32)).departures())
        .hasSize(1);
  }

  @Test
  void remembersWideJobForAnHour() {
    WideJobGuard guard =
        WideJobGuard.NONE
            .withSample(List.of(SERVER_WITH_WIDE_JOB), 0)
            .withSample(List.of(DESKTOP), 3_600_000);
    assertThat(guard.forbids(DESKTOP, EIGHT_CORES, IDLE_SERVER)).isTrue();
    guard = guard.withSample(List.of(DESKTOP), 3_600_001);
    assertThat(guard.forbids(DESKTOP, EIGHT_CORES, IDLE_SERVER)).isFalse();
  }

  @Test
  void leavesOverloadedNode() {
    NodeState overloaded = DESKTOP.withLoad(2 * DESKTOP.load());
    assertThat(decide(EIGHT_CORES, overloaded, IDLE_SERVER, SERVER_WITH_WIDE_JOB).departures())
        .hasSize(1);
  }

  @Test
  void migratesTaskThatReservesNoCores() {
    assertThat(decide(Resources.NONE, DESKTOP, IDLE_SERVER, SERVER_WITH_WIDE_JOB).departures())
        .hasSize(1);
  }
}
