package dev.mosey.policy.balance;

import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * MOSIX's threshold rule, extended with a migration cost. A task migrates if the target would still
 * be less loaded than this node by the differential after the arrival, and the gain exceeds the
 * cost by the margin. The differential is measured in units of the load that one task adds to the
 * target; MOSIX's stability factor of 130 % equals a differential of 0.3. Tasks do not bounce back,
 * because the target's new load is below this node's previous load.
 *
 * <p>The predicted gain is the remaining time (see {@link Candidate#remainingSeconds}) x (1 -
 * target slowdown / source slowdown), where slowdown is the time needed for one second of work.
 * Tasks therefore never migrate between equally fast nodes that both have idle cores.
 *
 * <p>When several nodes compete for the same free capacity, each sends its share on average, to
 * random targets weighted by headroom. A sole sender fills the best target first.
 *
 * <p>Memory takes precedence over load. When free memory is below {@code memory-low}, tasks migrate
 * regardless of load and gain until it reaches {@code memory-high}. Their targets must remain above
 * {@code memory-low}.
 *
 * @param tunes the current tunes
 */
public record ThresholdPolicy(Tunes tunes) implements BalancePolicy {
  @Override
  public double price(NodeState node, Resources request, PricingContext pricing) {
    return node.slowdownAt(node.loadAfter(request));
  }

  @Override
  public boolean canSkipRound(NodeState self, LoadTable loadTable, double demand) {
    return BalanceRound.canSkipRound(tunes, self, loadTable, demand);
  }

  @Override
  public BalanceDecision decide(BalanceInput input, RandomGenerator random) {
    return new BalanceRound(tunes, ThresholdPolicy::gain, WideJobGuard.NONE, input, random)
        .decide();
  }

  @Override
  public List<MoveEstimate> estimateMoves(BalanceInput input) {
    return BalanceRound.estimateMoves(tunes, ThresholdPolicy::gain, input);
  }

  /** Returns the fraction of its remaining time that the task would save on the target. */
  static double gain(
      NodeState self, Candidate candidate, NodeState target, PricingContext pricing) {
    return 1 - target.slowdownAt(candidate.loadOn(target)) / self.slowdown();
  }
}
