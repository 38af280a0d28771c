package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceInput;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.Candidate;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.PricingContext;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that every policy preserves the invariants, and that injected violations are detected. */
class InvariantsTest {
  static List<String> workloads() {
    return Workloads.NAMES;
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("workloads")
  void invariantsHoldAfterEveryEventUnderEveryPolicy(String workload) {
    for (String policy : Simulation.POLICIES) {
      Scenario scenario = Workloads.of(workload, 10, 120, 7);
      SimulationResult result = Simulation.run(scenario, policy, Map.of(), 7).statistics();
      assertThat(result.tasks()).isEqualTo(120);
      double maxSpeed =
          scenario.machines().stream().mapToDouble(MachineSpec::speed).max().orElse(1);
      assertThat(result.medianSlowdown()).isGreaterThanOrEqualTo(1 / maxSpeed - 1e-3);
      SimulationResult rerunResult =
          Simulation.run(Workloads.of(workload, 10, 120, 7), policy, Map.of(), 7).statistics();
      assertThat(rerunResult).as("the same seed gives the same result").isEqualTo(result);
    }
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "TWO_PLACES, but should not",
    "LOST, tasks are migrating",
    "SAME_INCARNATION, started attempt"
  })
  void detectsBrokenModel(ModelFault fault, String message) {
    assertThatThrownBy(() -> run(new RandomMigrationPolicy(peer -> true, 5_000), fault))
        .isInstanceOf(Violation.class)
        .hasMessageContaining(message);
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({"young, within its residency", "stale, too old"})
  void detectsBrokenPolicy(String violation, String message) {
    BalancePolicy brokenPolicy =
        violation.equals("young")
            ? new RandomMigrationPolicy(peer -> true, 0)
            : new RandomMigrationPolicy(peer -> peer.ageMillis() > 5_000, 5_000);
    assertThatThrownBy(() -> run(brokenPolicy, ModelFault.NONE))
        .isInstanceOf(Violation.class)
        .hasMessageContaining(message);
  }

  private static void run(BalancePolicy policy, ModelFault fault) {
    Scenario scenario = Workloads.of("failing", 16, 300, 3);
    LiveDriver driver = Simulation.liveDriver(scenario, policy, Tunes.DEFAULTS, 3);
    Simulation.run(scenario, "restless", driver, 3, fault, 1);
  }

  /**
   * Migrates every task that has been resident long enough to a random peer that passes the filter.
   */
  private record RandomMigrationPolicy(Predicate<NodeState> peerFilter, long residentMillis)
      implements BalancePolicy {
    @Override
    public double price(NodeState node, Resources request, PricingContext context) {
      return 1;
    }

    @Override
    public BalanceDecision decide(BalanceInput input, RandomGenerator random) {
      List<NodeState> peers = input.peers().stream().filter(peerFilter).toList();
      List<Departure> departures = new ArrayList<>();
      for (Candidate candidate : input.candidates()) {
        if (!peers.isEmpty() && candidate.residentMillis() >= residentMillis) {
          NodeState target = peers.get(random.nextInt(peers.size()));
          departures.add(
              new Departure(
                  candidate.id(), target.name(), candidate.request(), "whim", 1, 1, Map.of()));
        }
      }
      return new BalanceDecision(departures, Map.of());
    }
  }
}
