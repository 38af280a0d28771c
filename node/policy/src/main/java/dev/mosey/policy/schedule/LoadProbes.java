package dev.mosey.policy.schedule;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility.Check;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.place.ProbeSelector;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.NodeRequest;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Tracks the load probes that the local home sends before placement, and their response deadline.
 */
final class LoadProbes {
  /** The minimum time before a host that did not respond is probed again. */
  private static final long RETRY_MILLIS = 500;

  private final NodeName self;
  private final int probesMax;
  private final long timeoutMillis;
  private final Set<NodeName> awaitedHosts = new HashSet<>();
  private final Map<NodeName, Long> probedAtMillis = new HashMap<>();
  private boolean justProbed;
  private long deadlineMillis;
  private long sentCount;

  LoadProbes(NodeName self, PlacementSettings settings) {
    this.self = self;
    this.probesMax = settings.probesMax();
    this.timeoutMillis = settings.probeTimeout().toMillis();
  }

  /**
   * Starts a probe round for the first queue head and returns the hosts to probe. Returns none
   * while a round is in progress, directly after one (placement must then proceed), or if the known
   * loads suffice.
   *
   * @param recentPlacements the number of recent immediate placements, which count as one burst
   *     with the next task although they arrive separately
   */
  List<NodeName> startRound(
      List<QueueHead> heads,
      Map<NodeName, NodeState> states,
      Predicate<NodeName> hasOffer,
      int recentPlacements,
      BalancePolicy policy,
      RandomGenerator random,
      long nowMillis) {
    if (probesMax == 0 || isWaiting(nowMillis)) {
      return List.of();
    }
    awaitedHosts.clear();
    if (justProbed) {
      justProbed = false;
      return List.of();
    }
    probedAtMillis.values().removeIf(sentAtMillis -> nowMillis - sentAtMillis > RETRY_MILLIS);
    QueueHead head = heads.getFirst();
    List<NodeState> candidates =
        states.values().stream()
            .filter(NodeState::open)
            .filter(head.eligibility().without(Check.SIZE)::allows)
            .toList();
    int taskCount =
        (heads.size() > 1 ? heads.size() : head.count()) + (head.runsNow() ? recentPlacements : 0);
    List<NodeName> targets =
        ProbeSelector.select(
                policy,
                self,
                candidates,
                hasOffer,
                NodeRequest.smallestShare(head.spec()).resources(),
                Math.max(taskCount, head.spec().options().nodeCount()),
                head.runsNow(),
                probesMax,
                random)
            .stream()
            .filter(name -> !probedAtMillis.containsKey(name))
            .toList();
    for (NodeName name : targets) {
      awaitedHosts.add(name);
      probedAtMillis.put(name, nowMillis);
    }
    justProbed = !targets.isEmpty();
    deadlineMillis = nowMillis + timeoutMillis;
    sentCount += targets.size();
    return targets;
  }

  /** True while responses are outstanding and have not timed out. */
  boolean isWaiting(long nowMillis) {
    return !awaitedHosts.isEmpty() && nowMillis < deadlineMillis;
  }

  void onResponse(NodeName host) {
    awaitedHosts.remove(host);
    probedAtMillis.remove(host);
  }

  /** Returns the total number of probes sent. */
  long sentCount() {
    return sentCount;
  }
}
