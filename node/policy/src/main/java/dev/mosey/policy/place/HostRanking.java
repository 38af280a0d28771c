package dev.mosey.policy.place;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.HostSelection;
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
import java.util.stream.Stream;

/** Ranks hosts by a policy's preference for placing one more task. */
public final class HostRanking {
  /** Values within this factor of the best count as ties, because the estimates are imprecise. */
  static final double TIE_FACTOR = 1.05;

  /** The free capacity in a report older than this is discounted. */
  static final long FRESH_MILLIS = 500;

  /**
   * The rate at which other homes are assumed to consume the free capacity of a single-core node.
   * For larger nodes, the rate is divided by the square root of the core count. Tuned with {@code
   * mosim} for 16 and 1,000 nodes; optimism is acceptable because hosts are probed before
   * placement.
   */
  private static final double FILL_RATE_PER_SECOND = 2;

  /** The floor on free cores, which gives a fully busy host a very small weight in the draw. */
  private static final double FREE_CORES_MIN = 1e-3;

  private HostRanking() {}

  /**
   * A host and its sort keys.
   *
   * @param coresLeft the unreserved cores after the placement if the task is packed, otherwise 0
   * @param recentPlacements the number of recent placements on the host
   * @param localityRank 0 for the home, 1 for a host that has the job's files cached, otherwise 2
   * @param randomKey a random key that tends to be smaller for hosts with more free cores
   */
  private record RatedHost(
      NodeName name,
      double price,
      double coresLeft,
      double load,
      int recentPlacements,
      int localityRank,
      double randomKey) {
    static RatedHost unrated(NodeName name, double randomKey) {
      return new RatedHost(name, 0, 0, 0, 0, 0, randomKey);
    }
  }

  /**
   * Returns the hosts, best first.
   *
   * @param policy supplies the selection strategy and the prices
   * @param home the job's home, which is preferred because it needs no lease or transfer
   * @param states the hosts with free capacity
   * @param turn the position in the rotation, for round-robin selection
   * @param random used for ties and for random selection
   */
  public static List<NodeName> rank(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Resources request,
      long turn,
      RandomGenerator random) {
    return rank(
        policy,
        home,
        states,
        request,
        packs(policy, request, states.stream()),
        turn,
        Map.of(),
        host -> false,
        random);
  }

  /**
   * Ranks the hosts, rotating among equally good ones.
   *
   * @param isPacked true to prefer the fullest of the equally priced hosts (best fit)
   * @param recentPlacements the number of recent placements by host; absent means none
   * @param isWarm whether a host has the job's files cached
   */
  static List<NodeName> rank(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Resources request,
      boolean isPacked,
      long turn,
      Map<NodeName, Integer> recentPlacements,
      Predicate<NodeName> isWarm,
      RandomGenerator random) {
    return switch (policy.hostSelection()) {
      case PRICE ->
          rankByPrice(policy, home, states, request, isPacked, recentPlacements, isWarm, random);
      case RANDOM -> {
        List<RatedHost> ratedHosts = new ArrayList<>();
        for (NodeState state : states) {
          ratedHosts.add(RatedHost.unrated(state.name(), random.nextDouble()));
        }
        ratedHosts.sort(Comparator.comparingDouble(RatedHost::randomKey));
        yield names(ratedHosts);
      }
      case ROUND_ROBIN -> {
        List<NodeName> names =
            states.stream().map(NodeState::name).sorted().collect(Collectors.toList());
        if (!names.isEmpty()) {
          Collections.rotate(names, -Math.floorMod(turn, names.size()));
        }
        yield names;
      }
    };
  }

  /**
   * True if tasks with this request fill one host before they use the next. Spreading them would
   * leave a few cores free on every host, and no host with enough for a wide job. Single-core tasks
   * are packed only while multi-core tasks run, and tasks that reserve no cores never are.
   */
  static boolean packs(BalancePolicy policy, Resources request, Stream<NodeState> hosts) {
    return policy.hostSelection() == HostSelection.PRICE
        && (request.cores() > 1
            || request.cores() > 0 && hosts.anyMatch(host -> host.reservedCoresPerTask() > 1));
  }

  /** Returns how many tasks, from 1 to {@code max}, a host can take before its price rises. */
  static int countAtSamePrice(
      BalancePolicy policy, NodeState host, Resources request, int max, PricingContext pricing) {
    NodeState state = host.withLoad(estimateLoad(host));
    double priceMax = TIE_FACTOR * policy.price(state, request, pricing);
    int count = 1;
    while (count < max
        && policy.price(state.withArrivals(request, count), request, pricing) <= priceMax) {
      count++;
    }
    return count;
  }

  private static List<NodeName> rankByPrice(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Resources request,
      boolean isPacked,
      Map<NodeName, Integer> recentPlacements,
      Predicate<NodeName> isWarm,
      RandomGenerator random) {
    PricingContext pricing = PricingContext.of(states);
    List<RatedHost> ratedHosts = new ArrayList<>(states.size());
    double lowestPrice = Double.POSITIVE_INFINITY;
    double tieMargin = 0;
    for (NodeState state : states) {
      NodeState estimate = state.withLoad(estimateLoad(state));
      double price = policy.price(estimate, state.sized(request), pricing);
      if (price < lowestPrice) {
        lowestPrice = price;
        // On a saturated node, a difference of one task is never a tie, however small the ratio.
        boolean isSaturated = idleFraction(estimate.load(), estimate.speed()) <= 0;
        double nextPrice =
            isSaturated ? policy.price(estimate.withArrival(request), request, pricing) : price;
        tieMargin = nextPrice > price ? (nextPrice - price) / 2 : Double.POSITIVE_INFINITY;
      }
      ratedHosts.add(
          new RatedHost(
              state.name(),
              price,
              isPacked ? state.free().cores() - state.sized(request).cores() : 0,
              estimate.loadAfter(request),
              recentPlacements.getOrDefault(state.name(), 0),
              state.name().equals(home) ? 0 : isWarm.test(state.name()) ? 1 : 2,
              drawRandomKey(estimate, random)));
    }
    double tiePrice = Math.min(TIE_FACTOR * lowestPrice, lowestPrice + tieMargin);
    double tieLoad =
        TIE_FACTOR
            * ratedHosts.stream()
                .filter(host -> host.price() <= tiePrice)
                .mapToDouble(RatedHost::load)
                .min()
                .orElse(0);
    int placementsMax = ratedHosts.stream().mapToInt(RatedHost::recentPlacements).max().orElse(0);
    ratedHosts.sort(
        Comparator.comparingDouble((RatedHost host) -> Math.max(tiePrice, host.price()))
            .thenComparingDouble(RatedHost::coresLeft)
            .thenComparingInt(
                host -> host.load() <= tieLoad ? host.recentPlacements() : placementsMax)
            .thenComparingInt(host -> host.load() <= tieLoad ? host.localityRank() : 2)
            .thenComparingDouble(RatedHost::randomKey));
    return names(ratedHosts);
  }

  /**
   * Estimates a node's current load, assuming that other homes have used some of its free capacity
   * since the report. Without this estimate and random tie-breaking, all homes with the same stale
   * report would pick the same node.
   */
  private static double estimateLoad(NodeState state) {
    double load = state.instantLoad();
    double staleSeconds = Math.max(0, state.ageMillis() - FRESH_MILLIS) / 1_000.0;
    double rate = FILL_RATE_PER_SECOND / Math.sqrt(state.cores());
    double consumedFraction =
        idleFraction(load, state.speed()) * (1 - Math.exp(-rate * staleSeconds));
    return load + consumedFraction / state.speed();
  }

  /** Returns the fraction of a node's cores that are idle. */
  private static double idleFraction(double load, double speed) {
    return Math.max(0, 1 - load * speed);
  }

  /**
   * Draws an exponentially distributed key. A node has the smallest key with a probability
   * proportional to the square of its free cores.
   */
  private static double drawRandomKey(NodeState state, RandomGenerator random) {
    double freeCores =
        Math.max(FREE_CORES_MIN, state.cores() * idleFraction(state.load(), state.speed()));
    return -Math.log(1 - random.nextDouble()) / (freeCores * freeCores);
  }

  private static List<NodeName> names(List<RatedHost> ratedHosts) {
    return ratedHosts.stream()
        .map(RatedHost::name)
        .collect(Collectors.toCollection(ArrayList::new));
  }
}
