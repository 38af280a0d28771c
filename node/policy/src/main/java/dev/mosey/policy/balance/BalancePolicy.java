package dev.mosey.policy.balance;

import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Decides about places and moves with one idea of cost. Pure: the same arguments and the same state
 * of the generator give the same decision. Another policy implements this interface, is named in
 * the range of the tune {@code policy}, and made in {@link #of}.
 */
public interface BalancePolicy {
  /**
   * What it costs to have one more process with this request on that node; only the order and the
   * ratio count, lower is better. Placement, evacuation and {@code bestnode} use it too.
   *
   * @param market all nodes that compete for the request
   */
  double price(NodeState node, Resources request, PricingContext market);

  /**
   * The same policy, which has seen now how busy all nodes are; told every round. Only who prices
   * by how load goes on remembers any of it.
   */
  default BalancePolicy seeing(Collection<NodeState> nodes, long nowMillis) {
    return this;
  }

  /** How a new process is placed; evacuation goes by the price under every policy. */
  default HostSelection placing() {
    return HostSelection.PRICE;
  }

  /** One round: what leaves, and why the rest stays; every candidate is in exactly one of both. */
  BalanceDecision decide(BalanceInput situation, RandomGenerator random);

  /**
   * What a move to each of the nodes that are known well would bring the one candidate; nothing
   * where the policy moves nobody.
   */
  default List<MoveEstimate> prospects(BalanceInput situation) {
    return List.of();
  }

  /**
   * Whether a round would surely move nothing, told by next to nothing: a simulator of 10,000 nodes
   * spares itself most rounds by it. The live node decides always, since users want to know why
   * what stays does.
   *
   * @param self this node with the load it uses about itself
   * @param known what it knows of the others, what is on its way there not counted
   * @param demand the least that one of its processes takes away with it, in cores
   */
  default boolean quiet(NodeState self, LoadTable known, double demand) {
    return false;
  }

  /** The policy that the tunes name, with these tunes. */
  static BalancePolicy of(Tunes tunes) {
    String name = tunes.text(Tune.POLICY);
    return switch (name) {
      case "opportunity-cost" -> new OpportunityCostPolicy(tunes);
      case "threshold" -> new ThresholdPolicy(tunes);
      case "static" -> new StaticPolicy(HostSelection.PRICE);
      case "random" -> new StaticPolicy(HostSelection.CHANCE);
      case "round-robin" -> new StaticPolicy(HostSelection.TURN);
      default -> throw new IllegalArgumentException("unknown balancing policy: " + name);
    };
  }
}
