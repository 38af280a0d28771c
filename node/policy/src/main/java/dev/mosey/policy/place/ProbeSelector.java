package dev.mosey.policy.place;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.HostSelection;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.PricingContext;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Selects the hosts that a home probes for their current state before placing a task. With a
 * thousand nodes, gossip is seconds old, but one round trip shows which of the best few hosts have
 * capacity. This is the power of d choices (Mitzenmacher 2001), with the choices ranked by known
 * load instead of drawn uniformly.
 */
public final class ProbeSelector {
  /**
   * Immediate tasks need fresher reports, because each often arrives just after another has
   * finished.
   */
  private static final long IMMEDIATE_FRESH_MILLIS = 50;

  private ProbeSelector() {}

  /**
   * Returns the hosts to probe, or none if the known state is sufficient.
   *
   * @param policy the placement policy
   * @param home the node that owns the queue, which is never probed
   * @param states the last known states of the eligible hosts
   * @param hasOffer whether the home holds a valid capacity offer from a host
   * @param taskCount the number of tasks to place, at least 1
   * @param isImmediate true if the tasks start regardless of load, so that full hosts are
   *     candidates too
   * @param probesMax the maximum number of hosts to probe; 0 disables probing
   */
  public static List<NodeName> select(
      BalancePolicy policy,
      NodeName home,
      Collection<NodeState> states,
      Predicate<NodeName> hasOffer,
      Resources request,
      int taskCount,
      boolean isImmediate,
      int probesMax,
      RandomGenerator random) {
    List<NodeState> candidates =
        states.stream()
            .filter(state -> isImmediate ? !state.isSubmitOnly() : state.fits(request))
            .toList();
    long freshMillis = isImmediate ? IMMEDIATE_FRESH_MILLIS : HostRanking.FRESH_MILLIS;
    // A fuller peer wins a tie with the home if the task is packed.
    boolean isPacked = !isImmediate && HostRanking.packs(policy, request, states.stream());
    if (probesMax == 0
        || policy.hostSelection() != HostSelection.PRICE
        || taskCount == 1 && !isPacked && isHomeBest(policy, home, candidates, hasOffer, request)) {
      return List.of();
    }
    boolean hasChoice = candidates.size() > 1;
    List<NodeName> ranking = HostRanking.rank(policy, home, candidates, request, 0, random);
    return ranking.subList(0, Math.min(probesMax, ranking.size())).stream()
        .filter(name -> !name.equals(home))
        .filter(name ->
            !isImmediate && !hasOffer.test(name)
                || hasChoice && isStale(candidates, name, freshMillis))
        .toList();
  }

  private static boolean isStale(List<NodeState> states, NodeName name, long freshMillis) {
    return states.stream()
        .anyMatch(state -> state.name().equals(name) && state.ageMillis() > freshMillis);
  }

  /** True if no other host could beat the home, even if that host were idle. */
  private static boolean isHomeBest(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Predicate<NodeName> hasOffer,
      Resources request) {
    PricingContext pricing = PricingContext.of(states);
    double homePrice = Double.POSITIVE_INFINITY;
    double bestPeerPrice = Double.POSITIVE_INFINITY;
    for (NodeState state : states) {
      if (state.name().equals(home)) {
        homePrice = hasOffer.test(home) ? policy.price(state, request, pricing) : homePrice;
      } else {
        bestPeerPrice = Math.min(bestPeerPrice, policy.price(state.withLoad(0), request, pricing));
      }
    }
    return homePrice <= HostRanking.TIE_FACTOR * bestPeerPrice;
  }
}
