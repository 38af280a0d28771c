package dev.mosey.policy.balance;

import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.load.LoadTable;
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
 * @param hostSelection how the host of a new task is selected
 */
public record StaticPolicy(HostSelection hostSelection) implements BalancePolicy {
  @Override
  public double price(NodeState node, Resources request, PricingContext pricing) {
    return node.slowdownAt(node.loadAfter(request));
  }

  @Override
  public boolean canSkipRound(NodeState self, LoadTable loadTable, double demand) {
    return true;
  }

  @Override
  public BalanceDecision decide(BalanceInput input, RandomGenerator random) {
    Map<ProcessId, Stay> stays =
        input.candidates().stream()
            .map(Candidate::id)
            .collect(
                Collectors.toMap(
                    Function.identity(), id -> Stay.because(StayReason.POLICY_STATIC)));
    return new BalanceDecision(List.of(), stays);
  }
}
