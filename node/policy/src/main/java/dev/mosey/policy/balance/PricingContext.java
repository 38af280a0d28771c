package dev.mosey.policy.balance;

import java.util.Collection;

/**
 * A summary of the known nodes that compete for a task, used to scale prices.
 *
 * @param nodeCount the number of nodes, at least 1
 * @param averageMemoryMb the average memory usage per task, or 0 if unknown
 */
public record PricingContext(int nodeCount, double averageMemoryMb) {
  /** Checks that there is at least one node. */
  public PricingContext {
    if (nodeCount < 1) {
      throw new IllegalArgumentException("pricing needs at least one node");
    }
  }

  /** Creates a context in which memory usage is unknown. */
  public PricingContext(int nodeCount) {
    this(nodeCount, 0);
  }

  /** Summarizes the given nodes. */
  public static PricingContext of(Collection<NodeState> states) {
    double usedMb = 0;
    long taskCount = 0;
    for (NodeState state : states) {
      if (state.memoryTotalMb() > 0) {
        usedMb += state.memoryTotalMb() - state.memoryFreeMb();
        taskCount += state.running();
      }
    }
    return new PricingContext(
        Math.max(1, states.size()), taskCount > 0 ? Math.max(0, usedMb) / taskCount : 0);
  }
}
