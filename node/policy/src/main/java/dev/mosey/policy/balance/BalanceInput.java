package dev.mosey.policy.balance;

import dev.mosey.protocol.id.ProcessId;
import java.util.List;
import java.util.Set;

/**
 * All that a round of balancing may look at.
 *
 * @param self this node with the load it uses about itself; what is leaving is no longer counted
 * @param peers the other nodes that are members and answer, with what is on its way there
 * @param candidates what runs here
 * @param costs what moves cost
 * @param movesFree how many moves more may be under way from here, 0 or more
 * @param stay whether this node was told to keep its processes
 * @param caution by how much more than usual a move must gain, 1 or more: {@link MoveAudit#caution}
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
      throw new IllegalArgumentException("caution must be at least 1, was " + caution);
    }
  }

  /** Creates a situation in which no candidate waits for files. */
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

  /** Of a node whose moves have paid. */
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
