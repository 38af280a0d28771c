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
 * @param movesFree the number of additional concurrent migrations that this node may start, 0 or
 *     more
 * @param stay true if migration away from this node is turned off
 * @param caution the multiplier for the required gain, at least 1; see {@link MoveAudit#caution}
 * @param waitingForFiles the candidates that mostly wait for their home's files
 */
public record BalanceInput(
    NodeState self,
    List<NodeState> peers,
    List<Candidate> candidates,
    MoveCosts costs,
    int movesFree,
    boolean stay,
    double caution,
    Set<ProcessId> waitingForFiles) {
  /** Copies the lists. */
  public BalanceInput {
    peers = List.copyOf(peers);
    candidates = List.copyOf(candidates);
    if (!(caution >= 1)) {
      throw new IllegalArgumentException("the margin factor must be at least 1, was " + caution);
    }
  }

  /** Creates an input in which no candidate waits for files. */
  public BalanceInput(
      NodeState self,
      List<NodeState> peers,
      List<Candidate> candidates,
      MoveCosts costs,
      int movesFree,
      boolean stay,
      double caution) {
    this(self, peers, candidates, costs, movesFree, stay, caution, Set.of());
  }

  /** Creates an input that does not raise the required gain. */
  public BalanceInput(
      NodeState self,
      List<NodeState> peers,
      List<Candidate> candidates,
      MoveCosts costs,
      int movesFree,
      boolean stay) {
    this(self, peers, candidates, costs, movesFree, stay, 1);
  }
}
