package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalanceWorld.Move;
import dev.mosey.policy.balance.BalanceWorld.Node;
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
  private static final int ROUNDS = 60;

  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void spreads24FromOneNodeOverThreeWithin15SecondsNoneTwice(long seed) {
    BalanceWorld world = new BalanceWorld(seed);
    Node alpha = world.add("alpha", 8, 1, 24);
    world.start(alpha, 24);
    world.run(10);
    assertThat(world.moves).isEmpty();
    world.add("beta", 8, 1, 24);
    world.add("gamma", 8, 1, 24);
    world.run(15);
    assertThat(world.counts()).isEqualTo(Map.of("alpha", 8L, "beta", 8L, "gamma", 8L));
    assertThat(world.movesByProcess().values()).containsOnly(1L);
    world.run(300);
    assertThat(world.moves).as("no further migrations").hasSize(16);
  }

  /** The second new node joins one round after the first. */
  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void theFirstOfTwoThatJoinDoesNotGetWhatIsForBoth(long seed) {
    BalanceWorld world = new BalanceWorld(seed);
    world.start(world.add("alpha", 8, 1, 24), 24);
    world.run(10);
    world.add("beta", 8, 1, 24);
    world.run(1);
    world.add("gamma", 8, 1, 24);
    world.run(300);
    assertThat(world.counts()).isEqualTo(Map.of("alpha", 8L, "beta", 8L, "gamma", 8L));
    assertThat(world.movesByProcess().values()).containsOnly(1L);
  }

  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void spreadsWhatHasJustStartedOnNodesOfOneCore(long seed) {
    BalanceWorld world = new BalanceWorld(seed);
    world.start(world.add("alpha", 1, 1, 24), 24);
    world.add("beta", 1, 1, 24);
    world.add("gamma", 1, 1, 24);
    world.run(15);
    assertThat(world.counts()).isEqualTo(Map.of("alpha", 8L, "beta", 8L, "gamma", 8L));
    assertThat(world.movesByProcess().values()).containsOnly(1L);
  }

  @Property(seed = "1", tries = 60)
  void convergesFromAnyImbalanceAndThenKeepsStill(
      @ForAll @Size(min = 2, max = 12) List<@IntRange(min = 0, max = 30) Integer> procs,
      @ForAll @Size(value = 12) List<@IntRange(min = 1, max = 8) Integer> cores,
      @ForAll boolean threshold,
      @ForAll long seed) {
    BalanceWorld world = new BalanceWorld(seed);
    world.policy(threshold);
    for (int i = 0; i < procs.size(); i++) {
      world.start(world.add("n" + i, cores.get(i), 1, 1_000), procs.get(i));
    }
    world.run(ROUNDS);
    assertThat(world.uneven()).as("%s %s", world.counts(), world.moves).isFalse();
    int sofar = world.moves.size();
    world.run(120);
    // Long-running tasks may still migrate for a small gain, but no task oscillates.
    List<Move> later = world.moves.subList(sofar, world.moves.size());
    assertThat(later).as("%s", world.moves).hasSizeLessThanOrEqualTo(procs.size());
    assertThat(later).as("no task migrates twice").extracting(Move::id).doesNotHaveDuplicates();
    checkEachMove(world, procs);
  }

  @Property(seed = "1", tries = 40)
  void convergesWithMixedSpeeds(
      @ForAll @Size(min = 2, max = 8) List<@IntRange(min = 0, max = 20) Integer> procs,
      @ForAll @Size(value = 8) List<@IntRange(min = 1, max = 8) Integer> halves,
      @ForAll boolean threshold,
      @ForAll long seed) {
    BalanceWorld world = new BalanceWorld(seed);
    world.policy(threshold);
    for (int i = 0; i < procs.size(); i++) {
      world.start(world.add("n" + i, 4, halves.get(i) / 2.0, 1_000), procs.get(i));
    }
    world.run(2 * ROUNDS);
    assertThat(world.uneven()).as("%s %s", world.counts(), world.moves).isFalse();
    checkEachMove(world, procs);
  }

  /** Ten busy nodes see the same idle node and must not overload it. */
  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8, 13, 21, 34, 101})
  void aFreeNodeIsNotOverrunByMany(long seed) {
    BalanceWorld world = new BalanceWorld(seed);
    for (int i = 0; i < 10; i++) {
      world.start(world.add("busy" + i, 4, 1, 1_000), 12);
    }
    world.run(20);
    Node free = world.add("free", 4, 1, 1_000);
    int most = 0;
    for (int second = 0; second < 60; second++) {
      world.run(1);
      most = Math.max(most, free.procs.size() + free.arriving);
    }
    assertThat(most).as("an even share is 11").isBetween(9, 14);
    assertThat(world.moves).as("few tasks migrate twice").hasSizeBetween(9, 16);
  }

  /** The foreign load changes with every sample, which must not cause thrashing. */
  @ParameterizedTest(name = "seed {0}")
  @ValueSource(longs = {1, 2, 3, 5, 8})
  void noiseMovesNextToNothing(long seed) {
    BalanceWorld world = new BalanceWorld(seed);
    world.noise = 1.5;
    for (int i = 0; i < 5; i++) {
      world.start(world.add("n" + i, 8, 1, 1_000), 10);
    }
    world.run(300);
    assertThat(world.moves).hasSizeLessThanOrEqualTo(10);
  }

  private static boolean isUndone(BalanceWorld world, Move move) {
    return world.moves.stream()
        .anyMatch(
            other ->
                other.id().equals(move.id())
                    && other.to().equals(move.from())
                    && other.at() > move.at()
                    && other.at() - move.at() < 60_000);
  }

  @Test
  void whereTwoFillOneCoreAtOnceOneOfThemGoesOnAndAllIsStill() {
    convergesFromAnyImbalanceAndThenKeepsStill(
        List.of(11, 7, 0, 23, 7, 4, 0, 15, 15, 4),
        List.of(8, 4, 1, 6, 8, 1, 8, 3, 1, 7, 7, 7),
        true,
        -14070);
  }

  /**
   * Asserts that every migration respects the residency, that no task migrates more than three
   * times, and that the number of migrations is close to the minimum.
   */
  private static void checkEachMove(BalanceWorld world, List<Integer> procs) {
    long residency = world.tunes.millis(Tune.RESIDENCY);
    for (Move move : world.moves) {
      assertThat(move.first() || move.residentMillis() >= residency).as("%s", move).isTrue();
    }
    assertThat(world.movesByProcess().values()).allMatch(times -> times <= 3);
    // Two sources may fill the same core concurrently, so an occasional reversal is allowed.
    assertThat(world.moves.stream().filter(move -> isUndone(world, move)).toList())
        .as("migrations reversed within a minute, among %s", world.moves)
        .hasSizeLessThanOrEqualTo(1 + world.moves.size() / 50);
    double capacity = world.nodes.values().stream().mapToDouble(n -> n.cores * n.speed).sum();
    double level = procs.stream().mapToInt(Integer::intValue).sum() / capacity;
    double needed = 0;
    for (int i = 0; i < procs.size(); i++) {
      Node node = world.nodes.get(NodeName.of("n" + i));
      needed += Math.max(0, procs.get(i) - level * node.cores * node.speed);
    }
    assertThat((double) world.moves.size()).isLessThanOrEqualTo(1.3 * needed + 2 * procs.size());
  }
}
