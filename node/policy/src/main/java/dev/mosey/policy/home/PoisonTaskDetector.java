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
 * Decides whether to hold a task because nodes keep dying while running it.
 *
 * <p>Only recent losses of distinct nodes count. A loss is discounted if a node that was not
 * running the job was lost at about the same time. At twice the threshold all losses count, because
 * two poison jobs would otherwise mask each other forever.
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

  /** Returns the reason to hold the task, or null if it should not be held. */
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
