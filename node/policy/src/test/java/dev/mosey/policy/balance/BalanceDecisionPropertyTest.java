package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.balanceInput;
import static dev.mosey.policy.balance.BalanceFixtures.node;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/** Checks the invariants of balancing decisions on random inputs. */
class BalanceDecisionPropertyTest {
  private static final List<MoveMode> MODES = List.of(MoveMode.values());

  /** Upper bound on the memory price of a small image on a node with half of its memory free. */
  private static final double MEMORY_PRICE_TOLERANCE = 0.02;

  private static BalancePolicy policy(boolean useThresholdPolicy) {
    return useThresholdPolicy
        ? new ThresholdPolicy(Tunes.DEFAULTS)
        : new OpportunityCostPolicy(Tunes.DEFAULTS);
  }

  /** Returns the sum of the slowdowns (elapsed seconds per second of work) of a node's tasks. */
  private static double totalSlowdown(NodeState node) {
    return node.load() * node.cores() * node.speed() * Loads.slowdown(node.load(), node.speed());
  }

  private static BalanceInput randomInput(SplittableRandom random) {
    List<NodeState> peers = new ArrayList<>();
    for (int i = 0; i < random.nextInt(1, 20); i++) {
      int cores = random.nextInt(1, 9);
      peers.add(
          node(
              "n" + i,
              random.nextInt(0, 3 * cores) / (double) cores,
              random.nextInt(1, 5) / 2.0,
              cores,
              random.nextInt(0, 8_000)));
    }
    List<Candidate> candidates = new ArrayList<>();
    for (int i = 0; i < random.nextInt(0, 30); i++) {
      candidates.add(
          BalanceFixtures.candidate(
              i + 1,
              random.nextInt(0, 120),
              MODES.get(random.nextInt(4)),
              random.nextLong(0, 200L << 20),
              1 << 20));
    }
    int cores = random.nextInt(1, 9);
    NodeState self = node("self", candidates.size() / (double) cores, 1, cores, 0);
    return balanceInput(self, peers, candidates.toArray(Candidate[]::new));
  }

  @Property(seed = "1", tries = 2_000)
  void migrationsSatisfyDifferentialCostMarginAndResidency(
      @ForAll long seed, @ForAll boolean useThresholdPolicy) {
    SplittableRandom random = new SplittableRandom(seed);
    BalanceInput input = randomInput(random);
    Tunes tunes = Tunes.DEFAULTS;
    BalanceDecision decision = policy(useThresholdPolicy).decide(input, random);
    Map<NodeName, NodeState> nodes = new HashMap<>();
    input.peers().forEach(peer -> nodes.put(peer.name(), peer));
    NodeState self = input.self();
    for (Departure departure : decision.departures()) {
      NodeState target = nodes.get(departure.target());
      Candidate candidate =
          input.candidates().stream()
              .filter(c -> c.id().equals(departure.id()))
              .findFirst()
              .orElseThrow();
      double targetLoadAfter = target.loadAfter(Resources.NONE);
      double lowerBy = (self.load() - targetLoadAfter) / target.loadPerTask();
      double fasterBy = 1 / Loads.slowdown(targetLoadAfter, target.speed()) / self.speed() - 1;
      assertThat(Math.max(lowerBy, fasterBy))
          .as("differential: %s", departure)
          .isGreaterThanOrEqualTo(tunes.number(Tune.DIFFERENTIAL) - 1e-6);
      if (!useThresholdPolicy) {
        assertThat(totalSlowdown(target.withArrival(Resources.NONE)) - totalSlowdown(target))
            .as("total slowdown decreases: %s", departure)
            .isLessThan(
                totalSlowdown(self)
                    - totalSlowdown(self.withDeparture(Resources.NONE))
                    + MEMORY_PRICE_TOLERANCE);
      }
      double speedUp =
          1
              - Loads.slowdown(targetLoadAfter, target.speed())
                  / Loads.slowdown(self.load(), self.speed());
      double gain = candidate.remainingSeconds() * speedUp;
      double cost = input.costs().estimateSeconds(candidate, departure.target());
      double minGain = tunes.number(Tune.COST_MARGIN) * cost - 1e-6;
      assertThat(
              gain
                  + (useThresholdPolicy
                      ? 0
                      : MEMORY_PRICE_TOLERANCE * candidate.remainingSeconds()))
          .as("gain: %s", departure)
          .isGreaterThanOrEqualTo(minGain);
      assertThat(departure.gainSeconds()).as("reported gain: %s", departure).isGreaterThan(minGain);
      assertThat(candidate.residentMillis()).isGreaterThanOrEqualTo(5_000);
      assertThat(target.ageMillis()).isLessThanOrEqualTo(5_000);
      assertThat(candidate.moveMode().moves()).isTrue();
      self = self.withDeparture(Resources.NONE);
      nodes.put(target.name(), target.withArrival(Resources.NONE));
    }
  }

  /**
   * The reverse migration is never chosen right after a migration, for any speeds and core counts.
   */
  @Property(seed = "1", tries = 2_000)
  void neverReversesMigration(@ForAll long seed, @ForAll boolean useThresholdPolicy) {
    SplittableRandom random = new SplittableRandom(seed);
    BalanceInput input = randomInput(random);
    BalanceDecision decision = policy(useThresholdPolicy).decide(input, random);
    for (Departure departure : decision.departures().stream().limit(1).toList()) {
      NodeState target =
          input.peers().stream()
              .filter(peer -> peer.name().equals(departure.target()))
              .findFirst()
              .orElseThrow();
      BalanceInput reverseInput =
          balanceInput(
              target.withArrival(Resources.NONE),
              List.of(input.self().withDeparture(Resources.NONE)),
              BalanceFixtures.candidate(1, 100_000));
      assertThat(policy(useThresholdPolicy).decide(reverseInput, random).departures())
          .as("reversal of %s", departure)
          .isEmpty();
    }
  }

  @Property(seed = "1", tries = 500)
  void everyTaskEitherMigratesOrStays(@ForAll long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    BalanceInput input = randomInput(random);
    BalanceDecision decision = new ThresholdPolicy(Tunes.DEFAULTS).decide(input, random);
    Set<Object> decidedIds = new HashSet<>(decision.stays().keySet());
    decision.departures().forEach(d -> assertThat(decidedIds.add(d.id())).isTrue());
    assertThat(decidedIds).hasSameSizeAs(input.candidates());
  }

  @Property(seed = "1", tries = 200)
  void decisionIsDeterministic(@ForAll long seed) {
    BalanceInput input = randomInput(new SplittableRandom(seed));
    ThresholdPolicy policy = new ThresholdPolicy(Tunes.DEFAULTS);
    assertThat(policy.decide(input, new SplittableRandom(seed)))
        .isEqualTo(policy.decide(input, new SplittableRandom(seed)));
  }
}
