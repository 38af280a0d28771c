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
  private final Set<String> mismatchedAddresses = new TreeSet<>();

  /**
   * The current state of discovery.
   *
   * @param targets the HOST:PORT of every node being contacted
   * @param seeds the configured seeds among them
   * @param hasReply true if a node with the same key has replied recently
   * @param replyTimeoutElapsed true if all nodes have had time to reply
   * @param hasKnownMembers true if this node remembers any members
   */
  record DiscoveryState(
      Set<String> targets,
      Set<String> seeds,
      boolean hasReply,
      boolean replyTimeoutElapsed,
      boolean hasKnownMembers) {}

  /**
   * The result when only nodes with a different key were found.
   *
   * @param reason names one of those nodes
   * @param fatal true if this node should stop trying to join
   */
  record Mismatch(Reason reason, boolean fatal) {}

  /** Clears the recorded mismatches when discovery restarts. */
  void reset() {
    mismatchedAddresses.clear();
  }

  /** Records a mismatch at HOST:PORT, and returns true if it is new. */
  boolean recordMismatch(String address) {
    return mismatchedAddresses.add(address);
  }

  /**
   * Returns the mismatch to report, or empty while other nodes may still reply. A single mismatch
   * is not conclusive, because the port may have been reused.
   */
  Optional<Mismatch> evaluate(DiscoveryState discovery) {
    if (discovery.hasReply()
        || !discovery.replyTimeoutElapsed()
            && !mismatchedAddresses.containsAll(discovery.targets())) {
      return Optional.empty();
    }
    return mismatchedAddresses.stream()
        .filter(address -> discovery.hasKnownMembers() || discovery.seeds().contains(address))
        .findFirst()
        .map(address -> new Mismatch(JoinReasons.wrongKey(address), !discovery.hasKnownMembers()));
  }
}
