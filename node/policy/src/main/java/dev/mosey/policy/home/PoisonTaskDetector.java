package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Whether a task is held because nodes die while it runs there. What speaks for its innocence: the
 * losses were of one node, or long apart, or another node on which nothing of its job ran was lost
 * at about the same time. The last counts up to twice the bound only: two such jobs at once would
 * excuse each other for ever.
 */
final class PoisonTaskDetector {

  private final LostNodes lost;
  private final BooksLimits limits;
  private final ClockReading now;

  PoisonTaskDetector(LostNodes lost, BooksLimits limits, ClockReading now) {
    this.lost = lost;
    this.limits = limits;
    this.now = now;
  }

  /** Why the task is to be held, in one line; null when it is not. */
  Reason against(long job, TaskState element) {
    if (limits.poisonAfter() == 0 || element.phase() != TaskState.Phase.WAITING) {
      return null;
    }
    Set<NodeName> all = new TreeSet<>();
    Set<NodeName> alone = new TreeSet<>();
    for (TaskState.Loss loss : element.losses()) {
      if (now.epochMillis() - loss.atMillis() <= limits.poisonMemoryMillis()) {
        all.add(loss.node());
        if (!lost.hasOtherCause(job, loss, limits.poisonTogetherMillis())) {
          alone.add(loss.node());
        }
      }
    }
    boolean held = alone.size() >= limits.poisonAfter() || all.size() >= 2L * limits.poisonAfter();
    return held ? words(all, element) : null;
  }

  private static Reason words(Set<NodeName> nodes, TaskState element) {
    List<NodeName> inOrder = new ArrayList<>();
    for (TaskState.Loss loss : element.losses()) {
      if (nodes.contains(loss.node()) && !inOrder.contains(loss.node())) {
        inOrder.add(loss.node());
      }
    }
    return PendingReasons.hostsDied(inOrder);
  }
}
