package dev.mosey.policy.balance;

import dev.mosey.protocol.id.ProcessId;
import java.util.List;
import java.util.Set;

/**
 * The input of one balancing round.
 *
 * @param self this node with its internal load, excluding tasks that are migrating away
 * @param peers the other reachable members, including their in-flight arrivals
 * @param candidates the tasks that run on this node
 * @param costs the migration cost model
 * @param migrationBudget the number of additional concurrent migrations that this node may start, 0
 *     or more
 * @param migrationDisabled true if migration away from this node is turned off
 * @param marginFactor the multiplier for the required gain, at least 1; see {@link
 *     MoveAudit#marginFactor}
 * @param waitingForFiles the candidates that mostly wait for their home's files
 */
public record BalanceInput(
    NodeState self,
    List<NodeState> peers,
    List<Candidate> candidates,
    MoveCosts costs,
    int migrationBudget,
    boolean migrationDisabled,
    double marginFactor,
    Set<ProcessId> waitingForFiles) {
  /** Copies the lists. */
  public BalanceInput {
    peers = List.copyOf(peers);
    candidates = List.copyOf(candidates);
    if (!(marginFactor >= 1)) {
      throw new IllegalArgumentException(
          "the margin factor must be at least 1, was " + marginFactor);
    }
  }

  /** Creates an input in which no candidate waits for files. */
  public BalanceInput(
      NodeState self,
      List<NodeState> peers,
      List<Candidate> candidates,
      MoveCosts costs,
      int migrationBudget,
      boolean migrationDisabled,
      double marginFactor) {
    this(
        self, peers, candidates, costs, migrationBudget, migrationDisabled, marginFactor, Set.of());
  }

  /** Creates an input that does not raise the required gain. */
  public BalanceInput(
      NodeState self,
      List<NodeState> peers,
      List<Candidate> candidates,
      MoveCosts costs,
      int migrationBudget,
      boolean migrationDisabled) {
    this(self, peers, candidates, costs, migrationBudget, migrationDisabled, 1);
  }
}
