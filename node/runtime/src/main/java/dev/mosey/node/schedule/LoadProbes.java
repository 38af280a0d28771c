package dev.mosey.node.schedule;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.policy.place.ProbeSelector;
import dev.mosey.protocol.id.NodeName;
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
  private static final long AGAIN_MILLIS = 500;

  private final NodeName self;
  private final int most;
  private final long patienceMillis;
  private final Set<NodeName> open = new HashSet<>();
  private final Map<NodeName, Long> askedMillis = new HashMap<>();
  private boolean asked;
  private long untilMillis;
  private long sent;

  LoadProbes(NodeName self, ScheduleSettings settings) {
    this.self = self;
    this.most = settings.enquiries();
    this.patienceMillis = settings.enquiryPatience().toMillis();
  }

  /**
   * Starts a probe round for the first queue head and returns the hosts to probe. Returns none
   * while a round is in progress, directly after one (placement must then proceed), or if the known
   * loads suffice.
   *
   * @param ofLate the number of recent immediate placements, which count as one burst with the next
   *     task although they arrive separately
   */
  List<NodeName> begin(
      List<QueueHead> heads,
      Map<NodeName, NodeState> states,
      Predicate<NodeName> invited,
      int ofLate,
      BalancePolicy policy,
      RandomGenerator random,
      long nowMillis) {
    if (most == 0 || waits(nowMillis)) {
      return List.of();
    }
    open.clear();
    if (asked) {
      asked = false;
      return List.of();
    }
    askedMillis.values().removeIf(at -> nowMillis - at > AGAIN_MILLIS);
    QueueHead head = heads.getFirst();
    List<NodeState> candidates =
        states.values().stream()
            .filter(state -> state.open() && head.spec().mayRunOn(state.name()))
            .filter(state -> !head.avoids(state))
            .toList();
    int tasks = (heads.size() > 1 ? heads.size() : head.count()) + (head.now() ? ofLate : 0);
    List<NodeName> whom =
        ProbeSelector.whom(
                policy,
                self,
                candidates,
                invited,
                head.spec().resources(),
                tasks,
                head.now(),
                most,
                random)
            .stream()
            .filter(name -> !askedMillis.containsKey(name))
            .toList();
    for (NodeName name : whom) {
      open.add(name);
      askedMillis.put(name, nowMillis);
    }
    asked = !whom.isEmpty();
    untilMillis = nowMillis + patienceMillis;
    sent += whom.size();
    return whom;
  }

  /** True while responses are outstanding and have not timed out. */
  boolean waits(long nowMillis) {
    return !open.isEmpty() && nowMillis < untilMillis;
  }

  void answered(NodeName host) {
    open.remove(host);
    askedMillis.remove(host);
  }

  /** Returns the total number of probes sent. */
  long sent() {
    return sent;
  }
}
