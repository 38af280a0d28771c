package dev.mosey.policy.balance;

import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Places tasks but never migrates them. Implements the baseline policies {@code static} (by price),
 * {@code random} and {@code round-robin}.
 *
 * @param placing how the host of a new task is selected
 */
public record StaticPolicy(HostSelection placing) implements BalancePolicy {
  @Override
  public double price(NodeState node, Resources request, PricingContext market) {
    return Loads.slowness(node.loadAfter(request), node.speed());
  }

  @Override
  public boolean quiet(NodeState self, LoadTable known, double demand) {
    return true;
  }

  @Override
  public BalanceDecision decide(BalanceInput situation, RandomGenerator random) {
    Map<ProcessId, Stay> stays =
        situation.candidates().stream()
            .map(Candidate::id)
            .collect(
                Collectors.toMap(
                    Function.identity(), id -> Stay.because(StayReason.POLICY_STATIC)));
    return new BalanceDecision(List.of(), stays);
  }
}
