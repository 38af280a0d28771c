package dev.mosey.policy.membership;

import dev.mosey.protocol.id.NodeName;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * Holds the vote of a node that has not yet joined on which node should found the cluster. The node
 * votes for the lowest name that it has recently heard from, and cannot change its vote for a
 * while. A vote binds the voter (measured from its reply) for longer than the candidate counts it
 * (measured from its request), so two candidates never count the same voter at once. Confined to
 * one actor.
 */
public final class FounderVote {
  private final long voteDurationMillis;
  private @Nullable NodeName votedFor;
  private long voteExpiryMillis;

  /**
   * Creates an instance that has not voted.
   *
   * @param voteDurationMillis how long a vote is binding
   */
  public FounderVote(long voteDurationMillis) {
    this.voteDurationMillis = voteDurationMillis;
  }

  /**
   * Votes for the lowest candidate and returns it, or returns null while bound to a different one.
   * A node's vote for itself is not binding, because it founds the cluster immediately.
   *
   * @param candidates the nodes recently heard from
   * @param nowMillis the time on a monotonic clock
   */
  public @Nullable NodeName cast(NodeName self, Collection<NodeName> candidates, long nowMillis) {
    NodeName lowest =
        candidates.stream()
            .filter(candidate -> candidate.compareTo(self) < 0)
            .min(NodeName::compareTo)
            .orElse(self);
    if (!isFree(nowMillis) && !lowest.equals(votedFor)) {
      return null;
    }
    if (!lowest.equals(self)) {
      votedFor = lowest;
      voteExpiryMillis = nowMillis + voteDurationMillis;
    }
    return lowest;
  }

  /** True if no earlier vote is still binding. */
  public boolean isFree(long nowMillis) {
    return votedFor == null || nowMillis >= voteExpiryMillis;
  }
}
