package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.node;
import static dev.mosey.policy.balance.BalanceFixtures.withFreeMemory;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

class OpportunityCostPolicyTest {
  private static final OpportunityCostPolicy POLICY = new OpportunityCostPolicy(Tunes.DEFAULTS);
  private static final PricingContext THREE_NODES = new PricingContext(3);
  private static final Resources GIB = Resources.of(Map.of(Resources.MEMORY_MB, 1_024.0));

  private static double price(NodeState node, Resources request) {
    return POLICY.price(node, request, THREE_NODES);
  }

  @Test
  void idleCoresCostSameAndBusyCoresCostMore() {
    double idlePrice = price(node("alpha", 0, 1, 4, 0), Resources.NONE);
    assertThat(price(node("beta", 0.5, 1, 4, 0), Resources.NONE)).isEqualTo(idlePrice);
    assertThat(price(node("beta", 1, 1, 4, 0), Resources.NONE)).isGreaterThan(idlePrice);
  }

  @Test
  void fasterNodeIsCheaper() {
    assertThat(price(node("alpha", 0, 2, 1, 0), Resources.NONE))
        .isLessThan(price(node("beta", 0, 1, 4, 0), Resources.NONE));
  }

  @Test
  void exhaustingMemoryCostsMoreThanSharingCpu() {
    NodeState full = withFreeMemory(node("alpha", 0, 1, 4, 0), 500);
    NodeState busy = withFreeMemory(node("beta", 1, 1, 4, 0), 8_000);
    assertThat(price(full, GIB)).isGreaterThan(price(busy, GIB));
    assertThat(price(full, Resources.NONE)).isLessThan(price(busy, Resources.NONE));
  }

  @Test
  void memoryPriceGrowsWithClusterSize() {
    NodeState full = withFreeMemory(node("alpha", 0, 1, 4, 0), 500);
    assertThat(POLICY.price(full, GIB, new PricingContext(100)))
        .isGreaterThan(POLICY.price(full, GIB, THREE_NODES));
  }

  /**
   * A new task slows the others only until one of them finishes, unless more tasks keep arriving.
   */
  @Test
  void burstFillsFastNodesFurtherThanSustainedLoad() {
    NodeState fast = node("alpha", 0.25, 4, 4, 0);
    NodeState slow = node("beta", 0, 2, 4, 0);
    BalancePolicy burstPolicy =
        POLICY.observe(List.of(fast.withLoad(0), slow), 0).observe(List.of(fast, slow), 1_000);
    assertThat(burstPolicy.price(fast, Resources.NONE, THREE_NODES))
        .isLessThan(burstPolicy.price(slow, Resources.NONE, THREE_NODES));
    BalancePolicy sustainedPolicy = burstPolicy.observe(List.of(fast, slow), 61_000);
    assertThat(sustainedPolicy.price(fast, Resources.NONE, THREE_NODES))
        .isGreaterThan(sustainedPolicy.price(slow, Resources.NONE, THREE_NODES));
  }

  @Test
  void pricesAreFiniteForExtremeReports() {
    NodeState extremeNode = withFreeMemory(node("alpha", 1e9, 1e-9, 1, 0), -1_000_000_000_000L);
    assertThat(price(extremeNode, GIB)).isFinite();
    assertThat(POLICY.price(extremeNode, GIB, new PricingContext(1_000_000))).isFinite();
  }

  private static BalanceInput randomInput(RandomGenerator random, double marginFactor) {
    List<NodeState> peers = new ArrayList<>();
    int count = 1 + random.nextInt(6);
    for (int i = 0; i < count; i++) {
      NodeState peer =
          node(
              "peer" + i,
              6 * random.nextDouble(),
              0.5 + 2 * random.nextDouble(),
              1 + random.nextInt(8),
              random.nextInt(8_000));
      peers.add(withFreeMemory(peer, random.nextInt(16_000)));
    }
    List<Candidate> candidates = new ArrayList<>();
    for (int i = 0; i < 1 + random.nextInt(10); i++) {
      candidates.add(BalanceFixtures.candidate(i + 1, random.nextInt(60)));
    }
    NodeState self = node("alpha", 8 * random.nextDouble(), 1, 1 + random.nextInt(4), 0);
    return new BalanceInput(
        self, peers, candidates, MoveCosts.of(Tunes.DEFAULTS, Map.of()), 8, false, marginFactor);
  }

  /** Checks the scaled cost margin for every migration, and the differential for the first one. */
  @Property(seed = "1", tries = 2_000)
  void neverMigratesForGainBelowThreshold(@ForAll long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    double marginFactor = 1 + random.nextInt(4);
    BalanceInput input = randomInput(random, marginFactor);
    List<Departure> departures = POLICY.decide(input, random).departures();
    double margin = Tunes.DEFAULTS.number(Tune.COST_MARGIN) * marginFactor;
    for (Departure departure : departures) {
      assertThat(departure.gainSeconds()).isGreaterThanOrEqualTo(margin * departure.costSeconds());
    }
    if (!departures.isEmpty()) {
      Departure first = departures.getFirst();
      NodeState target =
          input.peers().stream()
              .filter(peer -> peer.name().equals(first.target()))
              .findFirst()
              .orElseThrow();
      double targetLoadAfter = target.loadAfter(first.request());
      double differential = Tunes.DEFAULTS.number(Tune.DIFFERENTIAL) * target.loadPerTask();
      assertThat(input.self().load() - targetLoadAfter).isGreaterThanOrEqualTo(differential - 1e-6);
      assertThat(Loads.slowdown(targetLoadAfter, target.speed()))
          .isLessThan(Loads.slowdown(input.self().load(), input.self().speed()));
    }
  }

  /** Every migration lowers the total cost, so cycles are impossible. */
  @Property(seed = "1", tries = 2_000)
  void neverReversesMigration(@ForAll long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    BalanceInput input = randomInput(random, 1);
    for (Departure departure :
        POLICY.decide(input, random).departures().stream().limit(1).toList()) {
      NodeState target =
          input.peers().stream()
              .filter(peer -> peer.name().equals(departure.target()))
              .findFirst()
              .orElseThrow();
      BalanceInput reverseInput =
          new BalanceInput(
              target.withArrival(Resources.NONE),
              List.of(input.self().withDeparture(Resources.NONE)),
              List.of(BalanceFixtures.candidate(1, 100_000)),
              input.costs(),
              8,
              false);
      assertThat(POLICY.decide(reverseInput, random).departures())
          .as("reversal of %s", departure)
          .isEmpty();
    }
  }

  @Test
  void raisedMarginPreventsMigrationAndIsReportedAsReason() {
    NodeState self = node("alpha", 4, 1, 1, 0);
    List<NodeState> peers = List.of(node("beta", 0, 1, 1, 0));
    List<Candidate> candidates = List.of(BalanceFixtures.candidate(1, 6));
    MoveCosts costs = MoveCosts.of(Tunes.DEFAULTS, Map.of());
    BalanceInput defaultInput = new BalanceInput(self, peers, candidates, costs, 8, false);
    assertThat(POLICY.decide(defaultInput, new SplittableRandom(1)).departures()).hasSize(1);
    BalanceInput cautiousInput = new BalanceInput(self, peers, candidates, costs, 8, false, 16);
    BalanceDecision decision = POLICY.decide(cautiousInput, new SplittableRandom(1));
    assertThat(decision.departures()).isEmpty();
    assertThat(decision.stays().values())
        .extracting(BalanceDecision.Stay::reason)
        .containsExactly(StayReason.CAUTIOUS);
  }
}
