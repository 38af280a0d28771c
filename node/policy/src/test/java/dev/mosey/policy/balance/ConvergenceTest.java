package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancerHarness.Move;
import dev.mosey.policy.balance.BalancerHarness.Node;
import dev.mosey.policy.tune.Tune;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the production balancer converges over many rounds and nodes. */
class ConvergenceTest {
  /**
   * The number of rounds after which the loads must be within the differential, from any imbalance.
   */
  private static final int CONVERGENCE_ROUNDS = 60;

  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void spreads24TasksOverThreeNodesWithin15Seconds(long seed) {
    BalancerHarness cluster = new BalancerHarness(seed);
    Node alpha = cluster.addNode("alpha", 8, 1, 24);
    cluster.startTasks(alpha, 24);
    cluster.run(10);
    assertThat(cluster.moves).isEmpty();
    cluster.addNode("beta", 8, 1, 24);
    cluster.addNode("gamma", 8, 1, 24);
    cluster.run(15);
    assertThat(cluster.taskCounts()).isEqualTo(Map.of("alpha", 8L, "beta", 8L, "gamma", 8L));
    assertThat(cluster.moveCountsByTask().values()).containsOnly(1L);
    cluster.run(300);
    assertThat(cluster.moves).as("no further migrations").hasSize(16);
  }

  /** The second new node joins one round after the first. */
  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void doesNotOverfillFirstOfTwoJoiningNodes(long seed) {
    BalancerHarness cluster = new BalancerHarness(seed);
    cluster.startTasks(cluster.addNode("alpha", 8, 1, 24), 24);
    cluster.run(10);
    cluster.addNode("beta", 8, 1, 24);
    cluster.run(1);
    cluster.addNode("gamma", 8, 1, 24);
    cluster.run(300);
    assertThat(cluster.taskCounts()).isEqualTo(Map.of("alpha", 8L, "beta", 8L, "gamma", 8L));
    assertThat(cluster.moveCountsByTask().values()).containsOnly(1L);
  }

  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void spreadsNewTasksOverSingleCoreNodes(long seed) {
    BalancerHarness cluster = new BalancerHarness(seed);
    cluster.startTasks(cluster.addNode("alpha", 1, 1, 24), 24);
    cluster.addNode("beta", 1, 1, 24);
    cluster.addNode("gamma", 1, 1, 24);
    cluster.run(15);
    assertThat(cluster.taskCounts()).isEqualTo(Map.of("alpha", 8L, "beta", 8L, "gamma", 8L));
    assertThat(cluster.moveCountsByTask().values()).containsOnly(1L);
  }

  @Property(seed = "1", tries = 60)
  void convergesFromAnyImbalanceAndStaysStable(
      @ForAll @Size(min = 2, max = 12) List<@IntRange(min = 0, max = 30) Integer> taskCounts,
      @ForAll @Size(value = 12) List<@IntRange(min = 1, max = 8) Integer> cores,
      @ForAll boolean useThresholdPolicy,
      @ForAll long seed) {
    BalancerHarness cluster = new BalancerHarness(seed);
    cluster.selectPolicy(useThresholdPolicy);
    for (int i = 0; i < taskCounts.size(); i++) {
      cluster.startTasks(cluster.addNode("n" + i, cores.get(i), 1, 1_000), taskCounts.get(i));
    }
    cluster.run(CONVERGENCE_ROUNDS);
    assertThat(cluster.isImbalanced()).as("%s %s", cluster.taskCounts(), cluster.moves).isFalse();
    int initialMoveCount = cluster.moves.size();
    cluster.run(120);
    // Long-running tasks may still migrate for a small gain, but no task oscillates.
    List<Move> laterMoves = cluster.moves.subList(initialMoveCount, cluster.moves.size());
    assertThat(laterMoves).as("%s", cluster.moves).hasSizeLessThanOrEqualTo(taskCounts.size());
    assertThat(laterMoves)
        .as("no task migrates twice")
        .extracting(Move::id)
        .doesNotHaveDuplicates();
    assertMigrationInvariants(cluster, taskCounts);
  }

  @Property(seed = "1", tries = 40)
  void convergesWithMixedSpeeds(
      @ForAll @Size(min = 2, max = 8) List<@IntRange(min = 0, max = 20) Integer> taskCounts,
      @ForAll @Size(value = 8) List<@IntRange(min = 1, max = 8) Integer> doubledSpeeds,
      @ForAll boolean useThresholdPolicy,
      @ForAll long seed) {
    BalancerHarness cluster = new BalancerHarness(seed);
    cluster.selectPolicy(useThresholdPolicy);
    for (int i = 0; i < taskCounts.size(); i++) {
      cluster.startTasks(
          cluster.addNode("n" + i, 4, doubledSpeeds.get(i) / 2.0, 1_000), taskCounts.get(i));
    }
    cluster.run(2 * CONVERGENCE_ROUNDS);
    assertThat(cluster.isImbalanced()).as("%s %s", cluster.taskCounts(), cluster.moves).isFalse();
    assertMigrationInvariants(cluster, taskCounts);
  }

  /** Ten busy nodes see the same idle node and must not overload it. */
  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void manySourcesDoNotOverloadIdleNode(long seed) {
    BalancerHarness cluster = new BalancerHarness(seed);
    for (int i = 0; i < 10; i++) {
      cluster.startTasks(cluster.addNode("busy" + i, 4, 1, 1_000), 12);
    }
    cluster.run(20);
    Node idleNode = cluster.addNode("free", 4, 1, 1_000);
    int peakTasks = 0;
    for (int second = 0; second < 60; second++) {
      cluster.run(1);
      peakTasks = Math.max(peakTasks, idleNode.tasks.size() + idleNode.incomingCount);
    }
    assertThat(peakTasks).as("an even share is 11").isBetween(9, 14);
    assertThat(cluster.moves).as("few tasks migrate twice").hasSizeBetween(9, 16);
  }

  /** The external load changes with every sample, which must not cause thrashing. */
  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8})
  void loadNoiseCausesFewMigrations(long seed) {
    BalancerHarness cluster = new BalancerHarness(seed);
    cluster.noise = 1.5;
    for (int i = 0; i < 5; i++) {
      cluster.startTasks(cluster.addNode("n" + i, 8, 1, 1_000), 10);
    }
    cluster.run(300);
    assertThat(cluster.moves).hasSizeLessThanOrEqualTo(10);
  }

  private static boolean isReversed(BalancerHarness cluster, Move move) {
    return cluster.moves.stream()
        .anyMatch(other ->
            other.id().equals(move.id())
                && other.to().equals(move.from())
                && other.startedAt() > move.startedAt()
                && other.startedAt() - move.startedAt() < 60_000);
  }

  @Test
  void convergesAfterTwoSourcesFillSameCore() {
    convergesFromAnyImbalanceAndStaysStable(
        List.of(11, 7, 0, 23, 7, 4, 0, 15, 15, 4),
        List.of(8, 4, 1, 6, 8, 1, 8, 3, 1, 7, 7, 7),
        true,
        -14070);
  }

  /**
   * Asserts that every migration respects the residency, that no task migrates more than three
   * times, and that the number of migrations is close to the minimum.
   */
  private static void assertMigrationInvariants(BalancerHarness cluster, List<Integer> taskCounts) {
    long residency = cluster.tunes.millis(Tune.RESIDENCY);
    for (Move move : cluster.moves) {
      assertThat(move.isOnFirstHost() || move.residentMillis() >= residency)
          .as("%s", move)
          .isTrue();
    }
    assertThat(cluster.moveCountsByTask().values()).allMatch(count -> count <= 3);
    // Two sources may fill the same core concurrently, so an occasional reversal is allowed.
    assertThat(cluster.moves.stream().filter(move -> isReversed(cluster, move)).toList())
        .as("migrations reversed within a minute, among %s", cluster.moves)
        .hasSizeLessThanOrEqualTo(1 + cluster.moves.size() / 50);
    double capacity = cluster.nodes.values().stream().mapToDouble(n -> n.cores * n.speed).sum();
    double meanLoad = taskCounts.stream().mapToInt(Integer::intValue).sum() / capacity;
    double minMoves = 0;
    for (int i = 0; i < taskCounts.size(); i++) {
      Node node = cluster.nodes.get(NodeName.of("n" + i));
      minMoves += Math.max(0, taskCounts.get(i) - meanLoad * node.cores * node.speed);
    }
    assertThat((double) cluster.moves.size())
        .isLessThanOrEqualTo(1.3 * minMoves + 2 * taskCounts.size());
  }
}
