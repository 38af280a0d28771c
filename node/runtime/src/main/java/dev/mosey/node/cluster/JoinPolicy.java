package dev.mosey.node.cluster;

import dev.mosey.protocol.id.NodeName;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Decides whether a node joins a cluster, founds one or keeps looking. A node joins through any
 * peer that is already a member. It founds a cluster only on its first start without seeds, or when
 * a majority of the remembered members votes for it and it has the lowest name of those that
 * replied. A lack of replies is never enough. On a first start, a seed list that includes this node
 * takes the place of the remembered members.
 *
 * <p>{@link FounderVote} prevents two overlapping majorities from founding two clusters at once.
 */
final class JoinPolicy {
  private JoinPolicy() {}

  /** The action that the node should take. */
  sealed interface Decision {
    /** Join the cluster through the given member. */
    record Join(NodeName contact) implements Decision {}

    /** Found a new cluster. */
    record Bootstrap() implements Decision {}

    /** Keep sending hellos. */
    record Wait() implements Decision {}
  }

  /**
   * A peer's state, as reported within the last few discovery rounds.
   *
   * @param inCluster true if the peer is a member of a cluster
   * @param votedForUs true if the peer voted for this node and the vote has not expired
   * @param seed true if the peer's address is a seed
   */
  record PeerState(boolean inCluster, boolean votedForUs, boolean seed) {}

  /**
   * The state of the deciding node.
   *
   * @param firstStart true if the node has never met a peer. False for a node that has forgotten
   *     all its peers, which may found a cluster alone regardless of its seeds
   * @param knownMembers the members that were met and not forgotten, excluding this node
   * @param otherSeedCount the number of seeds, excluding this node
   * @param isSeed true if this node is one of the seeds
   * @param canVoteForSelf true if this node is not bound by a vote for another node
   * @param replyTimeoutElapsed true if all peers have had time to reply
   */
  record LocalState(
      NodeName self,
      boolean firstStart,
      Set<NodeName> knownMembers,
      int otherSeedCount,
      boolean isSeed,
      boolean canVoteForSelf,
      boolean replyTimeoutElapsed) {}

  /** Returns the next action. {@code peers} must not include this node. */
  static Decision decide(LocalState local, Map<NodeName, PeerState> peers) {
    Map<NodeName, PeerState> sortedPeers = new TreeMap<>(peers);
    for (Map.Entry<NodeName, PeerState> entry : sortedPeers.entrySet()) {
      if (entry.getValue().inCluster()) {
        return new Decision.Join(entry.getKey());
      }
    }
    boolean firstStart = local.firstStart();
    if (firstStart && local.otherSeedCount() == 0) {
      return new Decision.Bootstrap();
    }
    if (firstStart && !local.isSeed() || !local.canVoteForSelf()) {
      return new Decision.Wait();
    }
    // Forgotten nodes may be running again and still remember this node.
    if (!firstStart && local.knownMembers().isEmpty() && !local.replyTimeoutElapsed()) {
      return new Decision.Wait();
    }
    sortedPeers
        .entrySet()
        .removeIf(
            entry ->
                firstStart
                    ? !entry.getValue().seed()
                    : !local.knownMembers().contains(entry.getKey()));
    boolean hasLowestName =
        sortedPeers.keySet().stream().allMatch(peer -> local.self().compareTo(peer) < 0);
    long votes = 1 + sortedPeers.values().stream().filter(PeerState::votedForUs).count();
    int voters = 1 + (firstStart ? local.otherSeedCount() : local.knownMembers().size());
    return hasLowestName && votes * 2 > voters ? new Decision.Bootstrap() : new Decision.Wait();
  }
}
