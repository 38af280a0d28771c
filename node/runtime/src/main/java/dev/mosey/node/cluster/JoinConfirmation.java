package dev.mosey.node.cluster;

import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/**
 * Decides when a new member gives up its join, for {@link MemberRemover}. If the contact disappears
 * before it has announced the new member, the others answer that member's heartbeats but ignore its
 * gossip forever, and Pekko lets an actor system join only once. Not thread-safe.
 *
 * @param <M> identifies a member
 */
@NullMarked
final class JoinConfirmation<M> {
  private final Duration timeout;
  private final Set<M> confirmedBy = new HashSet<>();
  private long deadlineMillis = Long.MAX_VALUE;

  JoinConfirmation(Duration timeout) {
    this.timeout = timeout;
  }

  /**
   * True if none of the given neighbors has known of this node for the whole timeout. Each further
   * member that learns of this node restarts the timeout, because gossip may only be slow.
   *
   * @param up the members that answer this node's own heartbeats, and are fully up. What the gossip
   *     says about the reachability of others may be as old as the join
   * @param newcomers the remaining members that answer. They count only if none is up, because they
   *     may have joined through the same contact
   * @param seenBy the members that have seen the current gossip, which includes this node
   */
  boolean hasFailed(Set<M> up, Set<M> newcomers, Set<M> seenBy, long nowMillis) {
    boolean isSpreading = confirmedBy.addAll(seenBy);
    Set<M> neighbors = up.isEmpty() ? newcomers : up;
    deadlineMillis =
        isSpreading || neighbors.isEmpty() || !Collections.disjoint(neighbors, confirmedBy)
            ? Long.MAX_VALUE
            : Math.min(deadlineMillis, nowMillis + timeout.toMillis());
    return nowMillis >= deadlineMillis;
  }
}
