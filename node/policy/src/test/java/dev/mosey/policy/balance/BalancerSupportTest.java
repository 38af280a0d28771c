package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.BETA;
import static dev.mosey.policy.balance.BalanceFixtures.GAMMA;
import static dev.mosey.policy.balance.BalanceFixtures.balanceInput;
import static dev.mosey.policy.balance.BalanceFixtures.candidate;
import static dev.mosey.policy.balance.BalanceFixtures.closed;
import static dev.mosey.policy.balance.BalanceFixtures.id;
import static dev.mosey.policy.balance.BalanceFixtures.node;
import static dev.mosey.policy.balance.BalanceFixtures.onFirstHost;
import static dev.mosey.policy.balance.BalanceFixtures.withCompatibility;
import static dev.mosey.policy.balance.BalanceFixtures.withDirtyBytes;
import static dev.mosey.policy.balance.BalanceFixtures.withFlags;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.load.LoadReportBuilder;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Tests the balancer's supporting classes: migration costs, in-flight load, evacuation and node
 * states.
 */
class BalancerSupportTest {
  private static final MoveCosts COSTS = MoveCosts.of(Tunes.DEFAULTS, Map.of());

  @Test
  void costUsesDefaultSetupTimeUntilMeasured() {
    Candidate candidate = candidate(1, 60, MoveMode.LIVE, 100 << 20, 0);
    assertThat(COSTS.estimateSeconds(candidate, BETA)).isCloseTo(0.5 + 2, within(1e-9));
    MoveCosts measuredCosts = COSTS.withMeasurement(BETA, 50 << 20, 50 << 20, 1.2);
    assertThat(measuredCosts.estimateSeconds(candidate, BETA)).isCloseTo(0.2 + 2, within(1e-9));
    assertThat(measuredCosts.estimateSeconds(candidate, GAMMA)).isCloseTo(0.5 + 2, within(1e-9));
    assertThat(measuredCosts.withMeasurement(BETA, 0, 0, 0.6).setupByTarget().get(BETA))
        .isCloseTo(0.2 + (0.6 - 0.2) / 4, within(1e-9));
    Candidate restart = candidate(1, 60, MoveMode.RESTART, 0, 0);
    assertThat(COSTS.estimateSeconds(restart, BETA))
        .as("a restart repeats all work")
        .isEqualTo(60.5);
  }

  @Test
  void costExcludesPreCopiedBytes() {
    Candidate large = candidate(1, 60, MoveMode.LIVE, 100 << 20, 0);
    assertThat(large.dirtyBytes()).as("defaults to the whole image").isEqualTo(100 << 20);
    assertThat(COSTS.estimateSeconds(withDirtyBytes(large, 5 << 20), BETA))
        .isCloseTo(0.5 + 0.1, within(1e-9));
    assertThat(COSTS.estimateSeconds(withDirtyBytes(large, Long.MAX_VALUE), BETA))
        .isCloseTo(2.5, within(1e-9));
    Candidate huge = candidate(1, 60, MoveMode.LIVE, 1_000 << 20, 0);
    assertThat(COSTS.estimateSeconds(withDirtyBytes(huge, 0), BETA))
        .as("200 MiB are pre-copied in 4 s")
        .isCloseTo(0.5 + 16, within(1e-9));
    MoveCosts measuredCosts = COSTS.withMeasurement(BETA, 100 << 20, 5 << 20, 0.3);
    assertThat(measuredCosts.setupByTarget().get(BETA)).as("set-up").isCloseTo(0.2, within(1e-9));
  }

  @Test
  void neverMigratesToIncompatibleNode() {
    MachineCompatibility compatibility = new MachineCompatibility(7, "debian-glibc-2.36", "abc", 0);
    MachineCompatibility fewerFeatures = new MachineCompatibility(3, "debian-glibc-2.36", "abc", 0);
    NodeState beta = node("beta", 0).withTotalResources(Resources.of(fewerFeatures.toResources()));
    NodeState gamma =
        node("gamma", 1).withTotalResources(Resources.of(compatibility.toResources()));
    Candidate liveTask =
        withCompatibility(
            onFirstHost(candidate(1, 1_000, MoveMode.LIVE, 1 << 16, 1 << 20)), compatibility);
    assertThat(target(evacuate(liveTask, beta, gamma))).isEqualTo(GAMMA);
    assertThat(target(balance(liveTask, beta, gamma))).isEqualTo(GAMMA);
    for (BalanceDecision decision : List.of(evacuate(liveTask, beta), balance(liveTask, beta))) {
      assertThat(decision.departures()).isEmpty();
      assertThat(decision.stays().get(id(1)).message())
          .isEqualTo("no other eligible node can restore the task: beta's CPU lacks sse4_1");
    }
    assertThat(target(evacuate(liveTask, node("beta", 0))))
        .as("the target's compatibility is unknown")
        .isEqualTo(BETA);
  }

  private static NodeName target(BalanceDecision decision) {
    return decision.departures().getFirst().target();
  }

  private static BalanceDecision evacuate(Candidate candidate, NodeState... peers) {
    return Evacuation.plan(
        BalancePolicy.of(Tunes.DEFAULTS),
        List.of(peers),
        List.of(candidate),
        COSTS,
        10_000,
        "hand");
  }

  private static BalanceDecision balance(Candidate candidate, NodeState... peers) {
    return BalancePolicy.of(Tunes.DEFAULTS)
        .decide(balanceInput(node("alpha", 9), List.of(peers), candidate), new Random(1));
  }

  @Test
  void countsInFlightLoadUntilTargetReports() {
    InFlightLoad<ProcessId> inFlightLoad = new InFlightLoad<>(500, 10_000, 2);
    inFlightLoad.add(id(1), BETA, Resources.of(2, 100), 1_000);
    Map<NodeName, NodeState> adjustedStates =
        inFlightLoad.applyTo(Map.of(BETA, node("beta", 1, 1, 4, 300)), 1_200);
    assertThat(adjustedStates.get(BETA).load()).isEqualTo(1.5);
    assertThat(adjustedStates.get(BETA).running()).isEqualTo(5);
    assertThat(adjustedStates.get(BETA).free()).isEqualTo(Resources.of(98, 99_900));
    NodeState reportedState = node("beta", 1.5, 1, 4, 0);
    assertThat(inFlightLoad.applyTo(Map.of(BETA, reportedState), 1_600).get(BETA))
        .isEqualTo(reportedState);
    inFlightLoad.remove(id(1));
    assertThat(inFlightLoad.applyTo(adjustedStates, 1_200)).isEqualTo(adjustedStates);
  }

  @Test
  void inFlightEntriesExpireAndAreBounded() {
    InFlightLoad<ProcessId> inFlightLoad = new InFlightLoad<>(500, 10_000, 2);
    for (int i = 1; i <= 3; i++) {
      inFlightLoad.add(id(i), BETA, Resources.NONE, 1_000);
    }
    assertThat(inFlightLoad.size()).isEqualTo(2);
    inFlightLoad.applyTo(Map.of(), 11_001);
    assertThat(inFlightLoad.size()).isZero();
  }

  @Test
  void evacuatesToBestNodesAndExplainsRemainingTasks() {
    BalanceDecision plan =
        Evacuation.plan(
            BalancePolicy.of(Tunes.DEFAULTS),
            List.of(node("beta", 0.5), node("gamma", 0), closed(node("delta", 0))),
            List.of(
                candidate(1, 0, MoveMode.RESTART, 0, 0),
                withFlags(candidate(2, 0), true, true, true),
                candidate(3, 0, MoveMode.NEVER, 0, 0),
                withFlags(candidate(4, 0), false, false, false),
                BalanceFixtures.withNodeConstraints(
                    candidate(5, 0), List.of(BalanceFixtures.ALPHA), List.of())),
            COSTS,
            5_000,
            "drain");
    assertThat(plan.departures()).extracting(Departure::id).containsExactly(id(1), id(2));
    assertThat(plan.departures()).extracting(Departure::target).containsExactly(GAMMA, BETA);
    assertThat(plan.stays().get(id(3)).reason()).isEqualTo(StayReason.CANNOT_MOVE);
    assertThat(plan.stays().get(id(4)).reason()).isEqualTo(StayReason.NOT_SETTLED);
    assertThat(plan.stays().get(id(5)).reason()).isEqualTo(StayReason.NO_ROOM);
    assertThat(plan.stays().get(id(5)).message()).contains("beta: the job runs only on alpha");
  }

  @Test
  void nodesOnSameMachineShareExternalLoad() {
    List<NodeState> states =
        NodeState.fromReports(
            List.of(
                report("alpha", 3, 1, "m"), report("beta", 6, 4, "m"), report("gamma", 6, 4, "x")),
            List.of(0L, 0L, 0L));
    assertThat(states).extracting(NodeState::load).containsExactly(3.0, 3.0, 6.0);
    assertThat(states).extracting(NodeState::instantLoad).containsExactly(2.0, 2.0, 5.0);
  }

  @Test
  void toleratesInvalidLoadReport() {
    NodeState state =
        NodeState.of(
            new LoadReportBuilder(new HostId(BETA, 1)).load(Double.NaN).speed(0).cores(0).build(),
            0);
    assertThat(state.loadAfter(Resources.NONE)).isEqualTo(1);
  }

  private static LoadReport report(String name, double load, double externalLoad, String machine) {
    return new LoadReportBuilder(new HostId(NodeName.of(name), 1))
        .load(load)
        .slots(8)
        .machine(machine, externalLoad)
        .build();
  }
}
