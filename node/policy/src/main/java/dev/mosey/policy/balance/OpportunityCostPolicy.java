package dev.mosey.policy.balance;

import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.Resources;
import java.util.Collection;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Balances by the combined opportunity cost of CPU and memory, following Amir, Awerbuch, Barak,
 * Borgstrom, Keren: An opportunity cost approach for job assignment in a scalable computing cluster
 * (2000). A task goes to the node where it adds the least total cost. Any nearly exhausted resource
 * is expensive, so a machine with idle cores but no free memory attracts no tasks.
 *
 * <p>As in the paper, memory costs n^u, where n is the number of nodes and u the utilization. The
 * authors price the CPU at n^(load / L), where L is the highest load, because they bound the
 * maximum load. Users care about the slowdown of each task, and the sum of slowdowns on a node is
 * already convex, so this policy uses that sum instead. The simulator implements both, and the sum
 * performs far better ({@code mosim paper opportunity-cost}).
 *
 * <p>A running task migrates if that lowers the total cost, the differential is crossed as in
 * {@link ThresholdPolicy}, and the gain exceeds the measured migration cost by the margin. This is
 * the authors' greedy rule with a cost per migration.
 *
 * @param tunes the current tunes
 * @param sustainedLoad the load history; the longer load has persisted, the more a new task pays
 *     for slowing down others
 * @param wideJobGuard keeps small tasks from migrating to the nodes that wide jobs need
 */
public record OpportunityCostPolicy(
    Tunes tunes, SustainedLoad sustainedLoad, WideJobGuard wideJobGuard) implements BalancePolicy {
  /**
   * Shapes the memory cost: negligible below 7/8 utilization, 1 at that point, and n when memory is
   * full. Unused memory has no value, but overcommitting slows down all tasks at once.
   */
  private static final double MEMORY_COST_STEEPNESS = 8;

  /** The assumed slowdown factor of a machine that is out of memory. */
  private static final double THRASHING_SLOWDOWN = 10;

  /**
   * Caps the exponent so that sums of costs stay finite. Differences beyond the cap are irrelevant.
   */
  private static final double EXPONENT_MAX = 32;

  /** Creates a policy that treats all load as sustained. */
  public OpportunityCostPolicy(Tunes tunes) {
    this(tunes, SustainedLoad.UNKNOWN, WideJobGuard.NONE);
  }

  @Override
  public BalancePolicy observe(Collection<NodeState> nodes, long nowMillis) {
    return new OpportunityCostPolicy(
        tunes,
        sustainedLoad.withSample(nodes, nowMillis),
        wideJobGuard.withSample(nodes, nowMillis));
  }

  @Override
  public double price(NodeState node, Resources request, PricingContext pricing) {
    double memoryMb = request.memoryMb();
    return cpuCost(node, Loads.demand(request), sustainedLoad.replacementRate())
        + memoryCost(node, memoryMb, pricing)
        + (memoryMb > 0 ? 0 : unknownMemoryCost(node, pricing));
  }

  /**
   * Returns the expected cost of a task that has no memory request. By Markov's inequality, the
   * task exceeds the free memory and slows down the node with a probability of at most typical /
   * free. The typical size is the average usage per task, capped at one slot's share because that
   * average includes the operating system's memory.
   */
  private static double unknownMemoryCost(NodeState node, PricingContext pricing) {
    if (node.memoryTotalMb() <= 0) {
      return 0;
    }
    double slotShareMb = node.memoryTotalMb() / (double) Math.max(1, node.slots());
    double typicalMb = Math.min(pricing.averageMemoryMb(), slotShareMb);
    return THRASHING_SLOWDOWN * Math.min(1, typicalMb / Math.max(1, node.memoryFreeMb()));
  }

  @Override
  public boolean canSkipRound(NodeState self, LoadTable loadTable, double demand) {
    return BalanceRound.canSkipRound(tunes, self, loadTable, demand);
  }

  @Override
  public BalanceDecision decide(BalanceInput input, RandomGenerator random) {
    return new BalanceRound(tunes, OpportunityCostPolicy::gain, wideJobGuard, input, random)
        .decide();
  }

  @Override
  public List<MoveEstimate> estimateMoves(BalanceInput input) {
    return BalanceRound.estimateMoves(tunes, OpportunityCostPolicy::gain, input);
  }

  /**
   * Returns how much one more task adds to the sum of slowdowns on the node, including its own.
   *
   * @param replacementRate the fraction of the other tasks that are replaced when they finish; the
   *     new task slows down the others only until one leaves without a replacement
   */
  private static double cpuCost(NodeState node, double demand, double replacementRate) {
    double capacity = node.cores() * node.speed();
    double work = node.load() * capacity;
    double slowdownBefore = node.slowdown();
    double slowdownAfter = node.slowdownAt((work + demand) / capacity);
    return demand * slowdownAfter + replacementRate * work * (slowdownAfter - slowdownBefore);
  }

  /** Returns the marginal cost of using the given amount of memory on the node. */
  private static double memoryCost(NodeState node, double memoryMb, PricingContext pricing) {
    double totalMb = node.memoryTotalMb();
    if (totalMb <= 0) {
      return 0;
    }
    double base = Math.max(2, pricing.nodeCount());
    double usedMb = totalMb - node.memoryFreeMb();
    return cappedPower(base, 1 + MEMORY_COST_STEEPNESS * ((usedMb + memoryMb) / totalMb - 1))
        - cappedPower(base, 1 + MEMORY_COST_STEEPNESS * (usedMb / totalMb - 1));
  }

  private static double cappedPower(double base, double exponent) {
    return Math.pow(base, Math.min(exponent, EXPONENT_MAX));
  }

  private static double gain(
      NodeState self, Candidate candidate, NodeState target, PricingContext pricing) {
    double demand = candidate.demand();
    double memoryMb = Math.max(candidate.request().memoryMb(), candidate.rssMb());
    NodeState sourceWithoutTask =
        self.minusUsage(Loads.load(demand, self.cores(), self.speed()), Math.round(memoryMb));
    double sourceMemoryCost = memoryCost(sourceWithoutTask, memoryMb, pricing);
    double targetMemoryCost = memoryCost(target, memoryMb, pricing);
    double sourceCost = cpuCost(sourceWithoutTask, demand, 1) + sourceMemoryCost;
    double targetCost = cpuCost(target, demand, 1) + targetMemoryCost;
    if (targetCost >= sourceCost) {
      return 0;
    }
    double sourceSlowdown = self.slowdown() + sourceMemoryCost;
    double targetSlowdown = target.slowdownAt(candidate.loadOn(target)) + targetMemoryCost;
    // The memory cost stands in for the slowdown from a memory shortage, which cannot be predicted.
    return 1 - targetSlowdown / sourceSlowdown;
  }
}
