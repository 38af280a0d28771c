package dev.mosey.policy.membership;

import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Decides when a node removes the members that it cannot reach. Every side of a partition continues
 * as a cluster. Not thread-safe.
 *
 * @param <M> identifies a member
 */
public final class RemovalPolicy<M extends Comparable<M>> {
  /** The configured delay applies unchanged up to this cluster size. */
  private static final int BASE_SIZE = 10;

  /** A flapping member postpones the removal of others by at most this many delays. */
  private static final int DELAYS_MAX = 3;

  private final Duration stableAfter;
  private final Map<M, Long> suspectedSinceMillis = new HashMap<>();
  private long lastSuspicionMillis;

  /** Creates a policy that waits for the given time after the last new suspicion. */
  public RemovalPolicy(Duration stableAfter) {
    this.stableAfter = stableAfter;
  }

  /**
   * Returns the members to remove now.
   *
   * @param members all members, including this node
   * @param unreachable the members that any node reports as unreachable
   * @param suspects the members that this node itself cannot reach. Only these are removed, because
   *     a node that receives nothing reports healthy members as unreachable
   */
  public List<M> due(Set<M> members, Set<M> unreachable, Set<M> suspects, long nowMillis) {
    suspectedSinceMillis.keySet().retainAll(suspects);
    for (M suspect : suspects) {
      if (suspectedSinceMillis.putIfAbsent(suspect, nowMillis) == null) {
        lastSuspicionMillis = nowMillis;
      }
    }
    if (suspects.isEmpty()) {
      return List.of();
    }

    // If the partition heals at this moment, the smaller side must not take the larger one down.
    int excess = 2 * unreachable.size() - members.size();
    boolean isSmallerSide =
        excess > 0 || (excess == 0 && unreachable.contains(Collections.min(members)));
    long delayMillis = delayMillis(members.size()) * (isSmallerSide ? 2 : 1);
    boolean isStable = nowMillis - lastSuspicionMillis >= delayMillis;
    return suspects.stream()
        .filter(suspect ->
            isStable
                || nowMillis - suspectedSinceMillis.getOrDefault(suspect, nowMillis)
                    >= DELAYS_MAX * delayMillis)
        .toList();
  }

  /** Gossip needs logarithmic time. With 10 s, this gives the minimums that Pekko recommends. */
  private long delayMillis(int size) {
    return Math.round(stableAfter.toMillis() * Math.log10(Math.max(BASE_SIZE, size)));
  }
}
