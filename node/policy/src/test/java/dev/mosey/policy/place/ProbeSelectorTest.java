package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.BETA;
import static dev.mosey.policy.place.PlacementFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.HostSelection;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.OpportunityCostPolicy;
import dev.mosey.policy.balance.StaticPolicy;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class ProbeSelectorTest {
  private static final BalancePolicy POLICY = new OpportunityCostPolicy(Tunes.DEFAULTS);
  private static final Set<NodeName> ALL_NODES = Set.of(ALPHA, BETA, GAMMA);

  /** Returns a node with eight slots and two cores. */
  private static NodeState node(NodeName name, double speed, int running, long ageMillis) {
    return new NodeState(
        new HostId(name, 1),
        running / 2.0 / speed,
        speed,
        2,
        8,
        running,
        Resources.of(100, 100_000),
        16_000,
        12_000,
        true,
        ageMillis,
        60_000,
        0,
        0,
        Resources.NONE);
  }

  private static List<NodeName> selectTargets(
      BalancePolicy policy,
      Set<NodeName> offeringHosts,
      int tasks,
      int maxProbes,
      NodeState... states) {
    return ProbeSelector.select(
        policy,
        ALPHA,
        List.of(states),
        offeringHosts::contains,
        Resources.NONE,
        tasks,
        false,
        maxProbes,
        new SplittableRandom(1));
  }

  @Test
  void probesFasterNodeWithStaleReport() {
    assertThat(
            selectTargets(POLICY, ALL_NODES, 1, 8, node(ALPHA, 1, 0, 0), node(BETA, 2, 1, 3_000)))
        .containsExactly(BETA);
    assertThat(selectTargets(POLICY, ALL_NODES, 1, 8, node(ALPHA, 1, 0, 0), node(BETA, 2, 1, 300)))
        .as("a fresh report is sufficient")
        .isEmpty();
  }

  @Test
  void probesFullNodesBeforeImmediateStart() {
    NodeState[] fullNodes = {node(ALPHA, 1, 8, 0), node(BETA, 1, 8, 100), node(GAMMA, 1, 8, 20)};
    assertThat(selectTargets(POLICY, ALL_NODES, 1, 8, fullNodes))
        .as("no node has capacity")
        .isEmpty();
    List<NodeName> targets =
        ProbeSelector.select(
            POLICY,
            ALPHA,
            List.of(fullNodes),
            ALL_NODES::contains,
            Resources.NONE,
            1,
            true,
            8,
            new SplittableRandom(1));
    assertThat(targets).as("gamma has just reported").containsExactly(BETA);
  }

  @Test
  void probesEqualPeerForPackedTask() {
    List<NodeState> states = List.of(node(ALPHA, 1, 0, 0), node(BETA, 1, 0, 3_000));
    assertThat(
            ProbeSelector.select(
                POLICY,
                ALPHA,
                states,
                ALL_NODES::contains,
                Resources.of(2, 0),
                1,
                false,
                8,
                new SplittableRandom(1)))
        .containsExactly(BETA);
  }

  @Test
  void skipsNodesThatCannotBeatHome() {
    assertThat(
            selectTargets(POLICY, ALL_NODES, 1, 8, node(ALPHA, 1, 1, 0), node(BETA, 1, 0, 3_000)))
        .isEmpty();
    assertThat(
            selectTargets(POLICY, ALL_NODES, 1, 8, node(ALPHA, 1, 2, 0), node(BETA, 1, 0, 3_000)))
        .as("the home's cores are taken")
        .containsExactly(BETA);
    assertThat(
            selectTargets(POLICY, ALL_NODES, 5, 8, node(ALPHA, 1, 1, 0), node(BETA, 1, 0, 3_000)))
        .as("the home can't take five")
        .containsExactly(BETA);
  }

  @Test
  void probesNodeWithoutOfferDespiteFreshReport() {
    assertThat(selectTargets(POLICY, Set.of(), 1, 8, node(BETA, 1, 0, 100))).containsExactly(BETA);
    assertThat(selectTargets(POLICY, ALL_NODES, 1, 8, node(BETA, 1, 0, 9_000)))
        .as("there is no choice")
        .isEmpty();
  }

  @Test
  void probesNothingWithRandomPlacementOrZeroLimit() {
    BalancePolicy randomPolicy = new StaticPolicy(HostSelection.RANDOM);
    assertThat(selectTargets(randomPolicy, Set.of(), 1, 8, node(BETA, 2, 1, 3_000))).isEmpty();
    assertThat(selectTargets(POLICY, Set.of(), 1, 0, node(BETA, 2, 1, 3_000))).isEmpty();
  }

  @Property(seed = "1", tries = 200)
  void excludesHomeAndFullNodesAndRespectsLimit(
      @ForAll @Size(min = 1, max = 30) List<@IntRange(max = 8) Integer> running,
      @ForAll @LongRange(max = 5_000) long ageMillis,
      @ForAll @IntRange(max = 10) int maxProbes) {
    NodeState[] states = new NodeState[running.size()];
    for (int i = 0; i < states.length; i++) {
      NodeName name = i == 0 ? ALPHA : NodeName.of("n" + i);
      states[i] = node(name, 1 + i % 3, running.get(i), ageMillis);
    }
    List<NodeName> targets = selectTargets(POLICY, Set.of(), 1, maxProbes, states);
    assertThat(targets)
        .hasSizeLessThanOrEqualTo(maxProbes)
        .doesNotHaveDuplicates()
        .doesNotContain(ALPHA);
    for (int i = 1; i < states.length; i++) {
      if (running.get(i) == 8) {
        assertThat(targets).doesNotContain(states[i].name());
      }
    }
  }
}
