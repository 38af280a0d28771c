package dev.mosey.policy.schedule;

import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;

/**
 * Decides which sleeping nodes a home wakes for its waiting tasks. Homes do not coordinate, because
 * a second packet is harmless. Not thread-safe.
 */
@NullMarked
public final class WakePolicy {
  /** After this many failures, a node is left alone until it has been a member again. */
  public static final int FAILURES_MAX = 3;

  private final long waitMillis;
  private final long rejoinMillis;
  private final Map<NodeName, Attempts> attempts = new HashMap<>();

  /** A node that has woken up for a job without taking all of it would not take more next time. */
  private final Map<NodeName, Set<JobId>> wokenFor = new HashMap<>();

  private record Attempts(JobId job, int count, long lastMillis) {}

  /**
   * A node that has announced its sleep.
   *
   * @param resources its totals, with cores and memory
   * @param sinceMillis when it became unreachable, in epoch milliseconds
   */
  public record Sleeper(NodeName name, Resources resources, long sinceMillis) {}

  /**
   * Creates a policy that has woken nobody.
   *
   * @param waitMillis how long a task waits, and a node sleeps, before the node is woken
   * @param rejoinMillis how long a woken node has to rejoin and take tasks
   */
  public WakePolicy(long waitMillis, long rejoinMillis) {
    this.waitMillis = waitMillis;
    this.rejoinMillis = rejoinMillis;
  }

  /**
   * Returns the nodes to send a packet to.
   *
   * @param waiting the jobs that no member can take now
   * @param members the nodes that are reachable
   */
  public List<NodeName> update(
      List<QueueHead> waiting, List<Sleeper> sleepers, Set<NodeName> members, long nowMillis) {
    Set<JobId> jobs = waiting.stream().map(QueueHead::id).collect(Collectors.toSet());
    wokenFor.values().forEach(served -> served.retainAll(jobs));
    for (NodeName member : members) {
      Attempts made = attempts.get(member);
      if (made != null && !isInProgress(made, nowMillis)) {
        attempts.remove(member);
        wokenFor.computeIfAbsent(member, _ -> new HashSet<>()).add(made.job());
      }
    }
    List<NodeName> toWake = new ArrayList<>();
    for (QueueHead head : waiting) {
      if (nowMillis - head.sinceMillis() >= waitMillis) {
        wakeFor(head, sleepers, nowMillis, toWake);
      }
    }
    return toWake;
  }

  private void wakeFor(
      QueueHead head, List<Sleeper> sleepers, long nowMillis, List<NodeName> toWake) {
    Map<NodeName, Long> fitCounts = new LinkedHashMap<>();
    long unserved = (long) head.count() * head.spec().options().nodeCount();
    for (Sleeper sleeper : sleepers) {
      Attempts made = attempts.get(sleeper.name());
      long fitCount = fitCount(head, sleeper);
      if (made != null && isInProgress(made, nowMillis)) {
        unserved -= made.job().equals(head.id()) ? fitCount : 0;
      } else if (fitCount > 0
          && nowMillis - sleeper.sinceMillis() >= waitMillis
          && !hasGivenUp(sleeper.name(), nowMillis)
          && !wokenFor.getOrDefault(sleeper.name(), Set.of()).contains(head.id())) {
        fitCounts.put(sleeper.name(), fitCount);
      }
    }
    for (Map.Entry<NodeName, Long> candidate : fitCounts.entrySet()) {
      if (unserved > 0) {
        unserved -= candidate.getValue();
        Attempts made = attempts.get(candidate.getKey());
        attempts.put(
            candidate.getKey(),
            new Attempts(head.id(), made == null ? 1 : made.count() + 1, nowMillis));
        toWake.add(candidate.getKey());
      }
    }
  }

  private static long fitCount(QueueHead head, Sleeper sleeper) {
    Resources totals = sleeper.resources();
    NodeProfile profile =
        new NodeProfile() {
          @Override
          public NodeName name() {
            return sleeper.name();
          }

          @Override
          public Resources totalResources() {
            return totals;
          }

          @Override
          public double totalAmount(String resource) {
            return totals.supplyOf(resource);
          }
        };
    if (totals.cores() == 0 || !head.prefers(profile)) {
      return 0;
    }
    Resources request = head.spec().resources();
    return head.spec().options().isMultiNode() || request.exclusive()
        ? 1
        : Math.max(1, (long) (totals.cores() / Math.max(1, request.cores())));
  }

  private boolean isInProgress(Attempts made, long nowMillis) {
    return nowMillis - made.lastMillis() < rejoinMillis;
  }

  /** True if the node has not returned after any of its packets. */
  public boolean hasGivenUp(NodeName node, long nowMillis) {
    Attempts made = attempts.get(node);
    return made != null && made.count() >= FAILURES_MAX && !isInProgress(made, nowMillis);
  }
}
