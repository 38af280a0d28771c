package dev.mosey.policy.balance;

import java.util.Collection;

/**
 * A summary of the known nodes that compete for a task, used to scale prices.
 *
 * @param nodes the number of nodes, at least 1
 * @param usualMemoryMb the average memory usage per task, or 0 if unknown
 */
public record PricingContext(int nodes, double usualMemoryMb) {
  /** Checks that there is at least one node. */
  public PricingContext {
    if (nodes < 1) {
      throw new IllegalArgumentException("pricing needs at least one node");
    }
  }

  /** Creates a context in which memory usage is unknown. */
  public PricingContext(int nodes) {
    this(nodes, 0);
  }

  /** Summarizes the given nodes. */
  public static PricingContext of(Collection<NodeState> states) {
    double used = 0;
    long running = 0;
    for (NodeState state : states) {
      if (state.memoryTotalMb() > 0) {
        used += state.memoryTotalMb() - state.memoryFreeMb();
        running += state.running();
      }
    }
    return new PricingContext(
        Math.max(1, states.size()), running > 0 ? Math.max(0, used) / running : 0);
  }
}
