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
 * @param load the load history; the longer load has persisted, the more a new task pays for slowing
 *     down others
 */
public record OpportunityCostPolicy(Tunes tunes, SustainedLoad load) implements BalancePolicy {
  /**
   * Shapes the memory cost: negligible below 7/8 utilization, 1 at that point, and n when memory is
   * full. Unused memory has no value, but overcommitting slows down all tasks at once.
   */
  private static final double STEEPNESS = 8;

  /** The assumed slowdown factor of a machine that is out of memory. */
  private static final double SLOW_WITHOUT_MEMORY = 10;

  /**
   * Caps the exponent so that sums of costs stay finite. Differences beyond the cap are irrelevant.
   */
  private static final double USED_MOST = 32;

  /** Creates a policy that treats all load as sustained. */
  public OpportunityCostPolicy(Tunes tunes) {
    this(tunes, SustainedLoad.UNKNOWN);
  }

  @Override
  public BalancePolicy seeing(Collection<NodeState> nodes, long nowMillis) {
    return new OpportunityCostPolicy(tunes, load.seen(nodes, nowMillis));
  }

  @Override
  public double price(NodeState node, Resources request, PricingContext market) {
    double memoryMb = request.memoryMb();
    return processor(node, Loads.demand(request), load.replaced())
        + memory(node, memoryMb, market)
        + (memoryMb > 0 ? 0 : risk(node, market));
  }

  /**
   * Returns the expected cost of a task that has no memory request. By Markov's inequality, the
   * task exceeds the free memory and slows down the node with a probability of at most typical /
   * free. The typical size is the average usage per task, capped at one slot's share because that
   * average includes the operating system's memory.
   */
  private static double risk(NodeState node, PricingContext market) {
    if (node.memoryTotalMb() <= 0) {
      return 0;
    }
    double share = node.memoryTotalMb() / (double) Math.max(1, node.slots());
    double usual = Math.min(market.usualMemoryMb(), share);
    return SLOW_WITHOUT_MEMORY * Math.min(1, usual / Math.max(1, node.memoryFreeMb()));
  }

  @Override
  public boolean quiet(NodeState self, LoadTable known, double demand) {
    return BalanceRound.quiet(tunes, self, known, demand);
  }

  @Override
  public BalanceDecision decide(BalanceInput situation, RandomGenerator random) {
    return new BalanceRound(tunes, OpportunityCostPolicy::gain, situation, random).decide();
  }

  @Override
  public List<MoveEstimate> prospects(BalanceInput situation) {
    return BalanceRound.prospects(tunes, OpportunityCostPolicy::gain, situation);
  }

  /**
   * Returns how much one more task adds to the sum of slowdowns on the node, including its own.
   *
   * @param replaced the fraction of the other tasks that are replaced when they finish; the new
   *     task slows down the others only until one leaves without a replacement
   */
  private static double processor(NodeState node, double demand, double replaced) {
    double capacity = node.cores() * node.speed();
    double work = node.load() * capacity;
    double before = Loads.slowness(node.load(), node.speed());
    double after = Loads.slowness((work + demand) / capacity, node.speed());
    return demand * after + replaced * work * (after - before);
  }

  /** Returns the marginal cost of using the given amount of memory on the node. */
  private static double memory(NodeState node, double memoryMb, PricingContext market) {
    double total = node.memoryTotalMb();
    if (total <= 0) {
      return 0;
    }
    double base = Math.max(2, market.nodes());
    double used = total - node.memoryFreeMb();
    return power(base, 1 + STEEPNESS * ((used + memoryMb) / total - 1))
        - power(base, 1 + STEEPNESS * (used / total - 1));
  }

  private static double power(double base, double used) {
    return Math.pow(base, Math.min(used, USED_MOST));
  }

  private static double gain(
      NodeState self, Candidate candidate, NodeState target, PricingContext market) {
    double demand = Loads.demand(candidate.request());
    double memoryMb = Math.max(candidate.request().memoryMb(), candidate.rssMb());
    NodeState without =
        self.without(Loads.load(demand, self.cores(), self.speed()), Math.round(memoryMb));
    double keptMemory = memory(without, memoryMb, market);
    double takenMemory = memory(target, memoryMb, market);
    double here = processor(without, demand, 1) + keptMemory;
    double there = processor(target, demand, 1) + takenMemory;
    if (there >= here) {
      return 0;
    }
    double slowHere = Loads.slowness(self.load(), self.speed()) + keptMemory;
    double slowThere =
        Loads.slowness(target.loadAfter(candidate.request()), target.speed()) + takenMemory;
    // The memory cost stands in for the slowdown from a memory shortage, which cannot be predicted.
    return 1 - slowThere / slowHere;
  }
}
