package dev.mosey.node.cluster;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
  /** A node that has been switched off since must not be reported for ever. */
  private static final long MEMORY_MILLIS = 120_000;

  private final Set<String> mismatchedAddresses = new TreeSet<>();
  private final Map<String, Long> lastMismatchMillis = new HashMap<>();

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

  /** Records when the latest mismatch at HOST:PORT occurred, for {@link #knownNodeReasons}. */
  void recordTime(String address, long nowMillis) {
    lastMismatchMillis.put(address, nowMillis);
  }

  /**
   * Returns a reason for each known node that has recently shown another key.
   *
   * @param absentNodes the known nodes that this member cannot reach, by HOST:PORT
   */
  List<Reason> knownNodeReasons(Map<String, NodeName> absentNodes, long nowMillis) {
    lastMismatchMillis
        .entrySet()
        .removeIf(entry ->
            !absentNodes.containsKey(entry.getKey())
                || nowMillis - entry.getValue() > MEMORY_MILLIS);
    return absentNodes.entrySet().stream()
        .filter(node -> lastMismatchMillis.containsKey(node.getKey()))
        .map(node -> JoinReasons.otherKey(node.getValue(), node.getKey()))
        .toList();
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
