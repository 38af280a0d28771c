package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.BETA;
import static dev.mosey.policy.balance.BalanceFixtures.GAMMA;
import static dev.mosey.policy.balance.BalanceFixtures.balanceInput;
import static dev.mosey.policy.balance.BalanceFixtures.candidate;
import static dev.mosey.policy.balance.BalanceFixtures.node;
import static dev.mosey.policy.balance.BalanceFixtures.withOneWayTarget;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.load.SpeedCurve;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class UnequalCpusTest {
  private static final BalancePolicy POLICY = BalancePolicy.of(Tunes.DEFAULTS);
  private static final Resources HYBRID =
      Resources.of(SpeedCurve.ofTopology(32, 8, 16).toResources());
  private static final Candidate TASK = candidate(1, 600);

  private static NodeState desktop(int tasks) {
    return node("alpha", tasks / (32 * 1.2), 1.2, 32, 0).withTotalResources(HYBRID);
  }

  private static List<NodeName> targets(Candidate task, NodeState self, NodeState... peers) {
    return POLICY
        .decide(balanceInput(self, List.of(peers), task), new SplittableRandom(1))
        .departures()
        .stream()
        .map(Departure::target)
        .toList();
  }

  @Test
  void coresSlowDownOnceTheFastOnesAreBusy() {
    assertThat(desktop(8).currentSpeed()).isCloseTo(1.2, within(1e-9));
    assertThat(desktop(32).currentSpeed()).isCloseTo(1.2 * 19.6 / 32, within(1e-9));
    assertThat(desktop(64).slowdown()).isCloseTo(2 * desktop(32).slowdown(), within(1e-9));
  }

  @Test
  void nodeWithShareOfMachineHasFlatCurve() {
    assertThat(node("alpha", 1, 1, 16, 0).withTotalResources(HYBRID).slowdown()).isEqualTo(1);
  }

  @Test
  void prefersSlowerIdleServerToLastHyperthread() {
    NodeState server = node("beta", 0, 1, 16, 0);
    PricingContext pricing = PricingContext.of(List.of(desktop(0), server));
    double serverPrice = POLICY.price(server, Resources.NONE, pricing);

    assertThat(POLICY.price(desktop(7), Resources.NONE, pricing)).isLessThan(serverPrice);
    assertThat(POLICY.price(desktop(31), Resources.NONE, pricing)).isGreaterThan(serverPrice);
    assertThat(targets(TASK, desktop(32), server)).containsExactly(BETA);
    assertThat(targets(TASK, desktop(8), server)).isEmpty();
  }

  @Test
  void avoidsOneWayTripIfAnotherTargetIsNearlyAsGood() {
    NodeState busy = node("alpha", 4);
    NodeState desktop = node("beta", 0, 1.2, 4, 0);
    Candidate trapped = withOneWayTarget(TASK, BETA);

    assertThat(targets(TASK, busy, desktop, node("gamma", 0, 1, 4, 0))).containsExactly(BETA);
    assertThat(targets(trapped, busy, desktop, node("gamma", 0, 1, 4, 0))).containsExactly(GAMMA);
    assertThat(targets(trapped, busy, desktop, node("gamma", 0, 0.4, 4, 0))).containsExactly(BETA);
    assertThat(targets(trapped, busy, desktop)).containsExactly(BETA);
  }

  @Test
  void drainAvoidsOneWayTripToo() {
    List<NodeState> peers = List.of(node("beta", 0, 1.2, 4, 0), node("gamma", 0, 1, 4, 0));
    MoveCosts costs = new MoveCosts(0.5, 50 << 20, Map.of());

    assertThat(
            Evacuation.plan(
                    POLICY, peers, List.of(withOneWayTarget(TASK, BETA)), costs, 5_000, "drain")
                .departures())
        .extracting(Departure::target)
        .containsExactly(GAMMA);
  }
}
