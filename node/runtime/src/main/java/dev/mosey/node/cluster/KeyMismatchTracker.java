package dev.mosey.node.cluster;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.job.Reason;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Tracks the nodes with a different cluster key that are found during discovery. A new node that
 * finds only such nodes has the wrong key, and gives up. A node that remembers members keeps
 * trying: its peers may be slow, and an unrelated node may have reused the port of one that is
 * down. Confined to one actor.
 */
final class KeyMismatchTracker {
  private final Set<String> met = new TreeSet<>();

  /**
   * The current state of discovery.
   *
   * @param asked the HOST:PORT of every node being contacted
   * @param seeds the configured seeds among them
   * @param answered true if a node with the same key has replied recently
   * @param askedLong true if all nodes have had time to reply
   * @param remembers true if this node remembers any members
   */
  record Search(
      Set<String> asked,
      Set<String> seeds,
      boolean answered,
      boolean askedLong,
      boolean remembers) {}

  /**
   * The result when only nodes with a different key were found.
   *
   * @param why names one of those nodes
   * @param givesUp true if this node should stop trying to join
   */
  record Alone(Reason why, boolean givesUp) {}

  /** Clears the recorded mismatches when discovery restarts. */
  void forget() {
    met.clear();
  }

  /** Records a mismatch at HOST:PORT, and returns true if it is new. */
  boolean meet(String address) {
    return met.add(address);
  }

  /**
   * Returns the mismatch to report, or empty while other nodes may still reply. A single mismatch
   * is not conclusive, because the port may have been reused.
   */
  Optional<Alone> judge(Search search) {
    if (search.answered() || !search.askedLong() && !met.containsAll(search.asked())) {
      return Optional.empty();
    }
    return met.stream()
        .filter(address -> search.remembers() || search.seeds().contains(address))
        .findFirst()
        .map(address -> new Alone(JoinReasons.wrongKey(address), !search.remembers()));
  }
}
