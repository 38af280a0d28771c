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
  private static final long NOW_FRESH_MILLIS = 50;

  private ProbeSelector() {}

  /**
   * Returns the hosts to probe, or none if the known state is sufficient.
   *
   * @param policy the placement policy
   * @param home the node that owns the queue, which is never probed
   * @param states the last known states of the eligible hosts
   * @param invited whether the home holds a valid capacity offer from a host
   * @param tasks the number of tasks to place, at least 1
   * @param now true if the tasks start regardless of load, so that full hosts are candidates too
   * @param most the maximum number of hosts to probe; 0 disables probing
   */
  public static List<NodeName> whom(
      BalancePolicy policy,
      NodeName home,
      Collection<NodeState> states,
      Predicate<NodeName> invited,
      Resources request,
      int tasks,
      boolean now,
      int most,
      RandomGenerator random) {
    List<NodeState> fitting =
        states.stream().filter(state -> now ? !state.hostsNothing() : state.fits(request)).toList();
    long fresh = now ? NOW_FRESH_MILLIS : HostRanking.FRESH_MILLIS;
    if (most == 0
        || policy.placing() != HostSelection.PRICE
        || tasks == 1 && nobodyIsBetter(policy, home, fitting, invited, request)) {
      return List.of();
    }
    boolean choice = fitting.size() > 1;
    List<NodeName> order = HostRanking.of(policy, home, fitting, request, 0, random);
    return order.subList(0, Math.min(most, order.size())).stream()
        .filter(name -> !name.equals(home))
        .filter(name -> !now && !invited.test(name) || choice && old(fitting, name, fresh))
        .toList();
  }

  private static boolean old(List<NodeState> states, NodeName name, long fresh) {
    return states.stream()
        .anyMatch(state -> state.name().equals(name) && state.ageMillis() > fresh);
  }

  /** True if no other host could beat the home, even if that host were idle. */
  private static boolean nobodyIsBetter(
      BalancePolicy policy,
      NodeName home,
      List<NodeState> states,
      Predicate<NodeName> invited,
      Resources request) {
    PricingContext market = PricingContext.of(states);
    double own = Double.POSITIVE_INFINITY;
    double others = Double.POSITIVE_INFINITY;
    for (NodeState state : states) {
      if (state.name().equals(home)) {
        own = invited.test(home) ? policy.price(state, request, market) : own;
      } else {
        others = Math.min(others, policy.price(state.withLoad(0), request, market));
      }
    }
    return own <= HostRanking.NEARLY * others;
  }
}
