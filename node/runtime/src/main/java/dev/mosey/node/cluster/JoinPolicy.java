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
  sealed interface Step {
    /** Join the cluster through the given member. */
    record Join(NodeName through) implements Step {}

    /** Found a new cluster. */
    record Found() implements Step {}

    /** Keep sending hellos. */
    record Wait() implements Step {}
  }

  /**
   * A peer's state, as reported within the last few discovery rounds.
   *
   * @param inCluster true if the peer is a member of a cluster
   * @param supportsMe true if the peer voted for this node and the vote has not expired
   * @param seed true if the peer's address is a seed
   */
  record Heard(boolean inCluster, boolean supportsMe, boolean seed) {}

  /**
   * The state of the deciding node.
   *
   * @param first true if the node has never met a peer. A node that has forgotten all its peers is
   *     instead the whole cluster, regardless of its seeds
   * @param remembered the members that were met and not forgotten, excluding this node
   * @param otherSeeds the number of seeds, excluding this node
   * @param amongSeeds true if this node is one of the seeds
   * @param supportsItself true if this node is not bound by a vote for another node
   * @param askedLong true if all peers have had time to reply
   */
  record Standing(
      NodeName self,
      boolean first,
      Set<NodeName> remembered,
      int otherSeeds,
      boolean amongSeeds,
      boolean supportsItself,
      boolean askedLong) {}

  /** Returns the next action. {@code heard} must not include this node. */
  static Step decide(Standing standing, Map<NodeName, Heard> heard) {
    Map<NodeName, Heard> sorted = new TreeMap<>(heard);
    for (Map.Entry<NodeName, Heard> each : sorted.entrySet()) {
      if (each.getValue().inCluster()) {
        return new Step.Join(each.getKey());
      }
    }
    boolean first = standing.first();
    if (first && standing.otherSeeds() == 0) {
      return new Step.Found();
    }
    if (first && !standing.amongSeeds() || !standing.supportsItself()) {
      return new Step.Wait();
    }
    // Forgotten nodes may be running again and still remember this node.
    if (!first && standing.remembered().isEmpty() && !standing.askedLong()) {
      return new Step.Wait();
    }
    sorted
        .entrySet()
        .removeIf(
            each ->
                first ? !each.getValue().seed() : !standing.remembered().contains(each.getKey()));
    boolean lowest =
        sorted.keySet().stream().allMatch(other -> standing.self().compareTo(other) < 0);
    long supporters = 1 + sorted.values().stream().filter(Heard::supportsMe).count();
    int electors = 1 + (first ? standing.otherSeeds() : standing.remembered().size());
    return lowest && supporters * 2 > electors ? new Step.Found() : new Step.Wait();
  }
}
