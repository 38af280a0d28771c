package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.BETA;
import static dev.mosey.policy.place.PlacementFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.OpportunityCostPolicy;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class HostRankingTest {
  private static final BalancePolicy POLICY = new OpportunityCostPolicy(Tunes.DEFAULTS);
  private static final int TRIALS = 1_000;

  /** Returns a node with eight slots and four cores of speed 1. */
  private static NodeState node(
      NodeName name,
      double load,
      int running,
      double externalLoad,
      long memoryFreeMb,
      long ageMillis) {
    return new NodeState(
        new HostId(name, 1),
        load,
        1,
        4,
        8,
        running,
        Resources.of(4 - running, 100_000),
        16_000,
        memoryFreeMb,
        true,
        ageMillis,
        60_000,
        externalLoad,
        0,
        Resources.NONE);
  }

  private static NodeState node(NodeName name, int running, long ageMillis) {
    return node(name, running / 4.0, running, 0, 12_000, ageMillis);
  }

  /** Counts how often each node ranks first over many seeds. */
  private static Map<String, Integer> countWins(NodeState... nodes) {
    Map<String, Integer> wins = new TreeMap<>();
    for (long seed = 0; seed < TRIALS; seed++) {
      NodeName winner =
          HostRanking.rank(
                  POLICY, ALPHA, List.of(nodes), Resources.NONE, seed, new SplittableRandom(seed))
              .getFirst();
      wins.merge(winner.value(), 1, Integer::sum);
    }
    return wins;
  }

  @Test
  void hostWithDoubleCapacityWinsFourTimesAsOften() {
    Map<String, Integer> wins = countWins(node(BETA, 0, 100), node(GAMMA, 2, 100));
    assertThat(wins.get("beta")).isBetween(TRIALS * 3 / 4, TRIALS * 17 / 20);
    assertThat(wins).containsKey("gamma");
  }

  @Test
  void prefersHomeUnlessAnotherHostHasMoreCapacity() {
    assertThat(countWins(node(ALPHA, 1, 0), node(BETA, 1, 0))).containsOnlyKeys("alpha");
    assertThat(countWins(node(ALPHA, 2, 0), node(BETA, 0, 0)).get("beta")).isGreaterThan(700);
  }

  @Test
  void oneExtraTaskMattersDespiteHighExternalLoad() {
    double externalLoad = 40;
    NodeState home = node(ALPHA, externalLoad + 0.25, 1, externalLoad, 12_000, 0);
    NodeState idle = node(BETA, externalLoad, 0, externalLoad, 12_000, 0);
    assertThat(countWins(home, idle)).containsOnlyKeys("beta");
  }

  @Test
  void discountsFreeCoresInStaleReport() {
    assertThat(countWins(node(BETA, 3, 0), node(GAMMA, 0, 10_000))).containsOnlyKeys("beta");
  }

  @Test
  void doesNotInflateLoadOfBusyNodeWithStaleReport() {
    assertThat(countWins(node(BETA, 6, 0), node(GAMMA, 4, 10_000))).containsOnlyKeys("gamma");
  }

  @Test
  void countsExitsBeforeExportedLoadDecays() {
    NodeState recentlyIdleNode = node(BETA, 1.5, 0, 0, 12_000, 0);
    assertThat(countWins(recentlyIdleNode, node(GAMMA, 4, 0))).containsOnlyKeys("beta");
    NodeState externallyLoadedNode = node(BETA, 1.5, 0, 1.5, 12_000, 0);
    assertThat(countWins(externallyLoadedNode, node(GAMMA, 4, 0))).containsOnlyKeys("gamma");
  }

  @Test
  void taskWithoutMemoryRequestAvoidsLowMemoryNode() {
    NodeState lowMemoryNode = node(BETA, 0.25, 1, 0, 1_000, 0);
    NodeState busyNode = node(GAMMA, 1, 4, 0, 12_000, 0);
    assertThat(countWins(lowMemoryNode, busyNode)).containsOnlyKeys("gamma");
    NodeState ampleMemoryNode = node(BETA, 0.25, 1, 0, 11_000, 0);
    assertThat(countWins(ampleMemoryNode, busyNode)).containsOnlyKeys("beta");
  }

  @Test
  void warmCacheBreaksTiesButDoesNotOutweighLoad() {
    for (long seed = 0; seed < 20; seed++) {
      for (int running : List.of(0, 4)) {
        List<NodeState> hosts = List.of(node(BETA, 0, 100), node(GAMMA, running, 100));
        assertThat(
                HostRanking.rank(
                    POLICY,
                    ALPHA,
                    hosts,
                    Resources.NONE,
                    /* isPacked= */ false,
                    seed,
                    Map.of(),
                    GAMMA::equals,
                    new SplittableRandom(seed)))
            .startsWith(running == 0 ? GAMMA : BETA);
      }
    }
  }
}
