package dev.mosey.policy.place;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.PricingContext;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/** Ranks hosts by a policy's preference for placing one more task. */
public final class HostRanking {
  /** Values within this factor of the best count as ties, because the estimates are imprecise. */
  static final double NEARLY = 1.05;

  /** The free capacity in a report older than this is discounted. */
  static final long FRESH_MILLIS = 500;

  /**
   * The rate at which other homes are assumed to consume the free capacity of a single-core node.
   * For larger nodes, the rate is divided by the square root of the core count. Tuned with {@code
   * mosim} for 16 and 1,000 nodes; optimism is acceptable because hosts are probed before
   * placement.
   */
  private static final double TAKEN_PER_SECOND = 2;

  /** The floor on free cores, which gives a fully busy host a very small weight in the draw. */
  private static final double FREE_LEAST = 1e-3;

  private HostRanking() {}

  /**
   * A host and its sort keys.
   *
   * @param given the number of recent placements on the host
   * @param away 0 for the home, 1 for a host that has the job's files cached, otherwise 2
   * @param draw a random key that tends to be smaller for hosts with more free cores
   */
  private record Rated(
      NodeName name, double price, double load, int given, int away, double draw) {}

  /**
   * Returns the hosts, best first.
   *
   * @param policy supplies the selection strategy and the prices
   * @param home the job's home, which is preferred because it needs no lease or transfer
   * @param states the hosts with free capacity
   * @param turn the job number, for round-robin selection
   * @param random used for ties and for random selection
   */
  public static List<NodeName> of(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Resources request,
      long turn,
      RandomGenerator random) {
    return of(policy, home, states, request, turn, Map.of(), host -> false, random);
  }

  /**
   * Ranks the hosts, rotating among equally good ones.
   *
   * @param given the number of recent placements by host; absent means none
   * @param isWarm whether a host has the job's files cached
   */
  static List<NodeName> of(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Resources request,
      long turn,
      Map<NodeName, Integer> given,
      Predicate<NodeName> isWarm,
      RandomGenerator random) {
    return switch (policy.placing()) {
      case PRICE -> byPrice(policy, home, states, request, given, isWarm, random);
      case CHANCE -> {
        List<Rated> rated = new ArrayList<>();
        for (NodeState state : states) {
          rated.add(new Rated(state.name(), 0, 0, 0, 0, random.nextDouble()));
        }
        rated.sort(Comparator.comparingDouble(Rated::draw));
        yield names(rated);
      }
      case TURN -> {
        List<NodeName> names =
            states.stream().map(NodeState::name).sorted().collect(Collectors.toList());
        if (!names.isEmpty()) {
          Collections.rotate(names, -Math.floorMod(turn, names.size()));
        }
        yield names;
      }
    };
  }

  private static List<NodeName> byPrice(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Resources request,
      Map<NodeName, Integer> given,
      Predicate<NodeName> isWarm,
      RandomGenerator random) {
    PricingContext market = PricingContext.of(states);
    List<Rated> rated = new ArrayList<>(states.size());
    double cheapest = Double.POSITIVE_INFINITY;
    double step = 0;
    for (NodeState state : states) {
      NodeState now = state.withLoad(presumed(state));
      double price = policy.price(now, request, market);
      if (price < cheapest) {
        cheapest = price;
        // On a saturated node, a difference of one task is never a tie, however small the ratio.
        boolean busy = free(now.load(), now.speed()) <= 0;
        double next = busy ? policy.price(now.withArrival(request), request, market) : price;
        step = next > price ? (next - price) / 2 : Double.POSITIVE_INFINITY;
      }
      rated.add(
          new Rated(
              state.name(),
              price,
              now.loadAfter(request),
              given.getOrDefault(state.name(), 0),
              state.name().equals(home) ? 0 : isWarm.test(state.name()) ? 1 : 2,
              draw(now, random)));
    }
    double price = Math.min(NEARLY * cheapest, cheapest + step);
    double load =
        NEARLY
            * rated.stream()
                .filter(one -> one.price() <= price)
                .mapToDouble(Rated::load)
                .min()
                .orElse(0);
    int most = rated.stream().mapToInt(Rated::given).max().orElse(0);
    rated.sort(
        Comparator.comparingDouble((Rated one) -> Math.max(price, one.price()))
            .thenComparingInt(one -> one.load() <= load ? one.given() : most)
            .thenComparingInt(one -> one.load() <= load ? one.away() : 2)
            .thenComparingDouble(Rated::draw));
    return names(rated);
  }

  /**
   * Estimates a node's current load, assuming that other homes have used some of its free capacity
   * since the report. Without this estimate and random tie-breaking, all homes with the same stale
   * report would pick the same node.
   */
  private static double presumed(NodeState state) {
    double load = state.presentLoad();
    double old = Math.max(0, state.ageMillis() - FRESH_MILLIS) / 1_000.0;
    double rate = TAKEN_PER_SECOND / Math.sqrt(state.cores());
    double taken = free(load, state.speed()) * (1 - Math.exp(-rate * old));
    return load + taken / state.speed();
  }

  /** Returns the fraction of a node's cores that are idle. */
  private static double free(double load, double speed) {
    return Math.max(0, 1 - load * speed);
  }

  /**
   * Draws an exponentially distributed key. A node has the smallest key with a probability
   * proportional to the square of its free cores.
   */
  private static double draw(NodeState state, RandomGenerator random) {
    double cores = Math.max(FREE_LEAST, state.cores() * free(state.load(), state.speed()));
    return -Math.log(1 - random.nextDouble()) / (cores * cores);
  }

  private static List<NodeName> names(List<Rated> rated) {
    return rated.stream().map(Rated::name).collect(Collectors.toCollection(ArrayList::new));
  }
}
