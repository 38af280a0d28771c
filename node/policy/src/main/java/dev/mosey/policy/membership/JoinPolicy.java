package dev.mosey.policy.membership;

import dev.mosey.protocol.id.NodeName;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Decides whether a node joins a cluster, founds one or keeps looking. A node joins through any
 * peer that is already a member. Otherwise the node with the lowest name among those that are
 * running founds the cluster. On a first start, a seed list that includes this node takes the place
 * of the remembered members; a new node with other seeds only joins.
 *
 * <p>Two clusters are safe, and merge when they meet. {@link FounderVote} and the wait for absent
 * nodes only make that rare.
 */
public final class JoinPolicy {
  private JoinPolicy() {}

  /** The action that the node should take. */
  public sealed interface Decision {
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
  public record PeerState(boolean inCluster, boolean votedForUs, boolean seed) {}

  /** The state of the nodes that have not replied. */
  public enum Absence {
    /** They have not had time to reply. */
    UNKNOWN,
    /** Some may be running, because their ports have not been found closed. */
    SOME_LISTENING,
    /** All their ports are closed, so they are off or cut off. */
    ALL_OFF
  }

  /**
   * The state of the deciding node.
   *
   * @param firstStart true if the node has never met a peer. False for a node that has forgotten
   *     all its peers, which may found a cluster alone regardless of its seeds
   * @param knownMembers the members that were met and not forgotten, excluding this node
   * @param otherSeedCount the number of seeds, excluding this node
   * @param isSeed true if this node is one of the seeds
   * @param canVoteForSelf true if this node is not bound by a vote for another node
   * @param mayRunAlone false if the node may be a copy of another, or has no usable address
   * @param isElectionOverdue true if peers have long been replying without forming a cluster, as
   *     when a daemon hangs or the lowest name belongs to an older release that needs a majority
   */
  public record LocalState(
      NodeName self,
      boolean firstStart,
      Set<NodeName> knownMembers,
      int otherSeedCount,
      boolean isSeed,
      boolean canVoteForSelf,
      boolean mayRunAlone,
      Absence absence,
      boolean isElectionOverdue) {}

  /**
   * True if a node founds a cluster because it cannot reach all members of those that it has found.
   * Other nodes in the same position then merge with it. A new node keeps waiting, because its
   * network has never worked.
   *
   * @param isGateClosed see {@link JoinGate#isClosed}
   */
  public static boolean foundsBesideClosedClusters(LocalState local, boolean isGateClosed) {
    return isGateClosed && !local.firstStart() && local.mayRunAlone();
  }

  /**
   * True if a member should leave its cluster for another, provided that the {@link JoinGate}
   * opens. The smaller cluster yields; on a tie, the one whose lowest name is higher. Both sides
   * reach the same result.
   *
   * @param remoteMembers the other cluster's members, or only its lowest names
   * @param remoteSize its full size
   */
  public static boolean mustYield(
      Set<NodeName> localMembers, Set<NodeName> remoteMembers, int remoteSize) {
    return localMembers.size() < remoteSize
        || (localMembers.size() == remoteSize
            && Collections.min(localMembers).compareTo(Collections.min(remoteMembers)) > 0);
  }

  /** Returns the next action. {@code peers} must not include this node. */
  public static Decision decide(LocalState local, Map<NodeName, PeerState> peers) {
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
    if (firstStart && !local.isSeed()) {
      return new Decision.Wait();
    }
    // Forgotten nodes may be running again and still remember this node.
    if (!firstStart && local.knownMembers().isEmpty() && local.absence() == Absence.UNKNOWN) {
      return new Decision.Wait();
    }
    sortedPeers
        .entrySet()
        .removeIf(entry ->
            firstStart ? !entry.getValue().seed() : !local.knownMembers().contains(entry.getKey()));
    boolean hasLowestName =
        sortedPeers.keySet().stream().allMatch(peer -> local.self().compareTo(peer) < 0);
    long votes = 1 + sortedPeers.values().stream().filter(PeerState::votedForUs).count();
    int voters = 1 + (firstStart ? local.otherSeedCount() : local.knownMembers().size());

    boolean isCandidate = hasLowestName && local.canVoteForSelf();
    boolean hasCompany = !sortedPeers.isEmpty();
    boolean areOthersOff =
        local.absence() == Absence.ALL_OFF && (hasCompany || (local.mayRunAlone() && !firstStart));
    // A majority's votes make a second cluster unlikely, so there is no need to wait for the rest.
    return (isCandidate && (areOthersOff || votes * 2 > voters))
            || (hasCompany && local.isElectionOverdue())
        ? new Decision.Bootstrap()
        : new Decision.Wait();
  }
}
