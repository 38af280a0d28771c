package dev.mosey.policy.balance;

import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Decides placement and migration with a single cost model. Implementations are pure: the same
 * arguments and random generator state yield the same decision. To add a policy, implement this
 * interface, add its name to the allowed values of the tune {@code policy}, and create it in {@link
 * #of}.
 */
public interface BalancePolicy {
  /**
   * Returns the cost of adding a task with this request to the node. Lower is better, and only
   * order and ratios are meaningful. Also used by placement, evacuation and {@code bestnode}.
   *
   * @param pricing a summary of the nodes that compete for the request
   */
  double price(NodeState node, Resources request, PricingContext pricing);

  /**
   * Returns this policy updated with the current load of all nodes. Called every round. Only
   * policies whose prices depend on load history keep any state.
   */
  default BalancePolicy observe(Collection<NodeState> nodes, long nowMillis) {
    return this;
  }

  /** Returns how the host of a new task is selected. Evacuation always selects by price. */
  default HostSelection hostSelection() {
    return HostSelection.PRICE;
  }

  /** Runs one balancing round. The result has either a departure or a stay for each candidate. */
  BalanceDecision decide(BalanceInput input, RandomGenerator random);

  /**
   * Estimates the gain and cost of migrating the input's single candidate to each node with a fresh
   * load report. Returns an empty list if the policy never migrates tasks.
   */
  default List<MoveEstimate> estimateMoves(BalanceInput input) {
    return List.of();
  }

  /**
   * Checks cheaply whether a round is certain to migrate nothing, which lets a simulation of 10,000
   * nodes skip most rounds. A live node always runs the round, because users want to know why a
   * task stays.
   *
   * @param self this node with its internal load
   * @param loadTable the load reports of the other nodes, excluding in-flight arrivals
   * @param demand the smallest CPU demand of any task on this node, in cores
   */
  default boolean canSkipRound(NodeState self, LoadTable loadTable, double demand) {
    return false;
  }

  /** Creates the policy that the tunes select and configure. */
  static BalancePolicy of(Tunes tunes) {
    String name = tunes.text(Tune.POLICY);
    return switch (name) {
      case "opportunity-cost" -> new OpportunityCostPolicy(tunes);
      case "threshold" -> new ThresholdPolicy(tunes);
      case "static" -> new StaticPolicy(HostSelection.PRICE);
      case "random" -> new StaticPolicy(HostSelection.RANDOM);
      case "round-robin" -> new StaticPolicy(HostSelection.ROUND_ROBIN);
      default -> throw new IllegalArgumentException("unknown balancing policy: " + name);
    };
  }
}
