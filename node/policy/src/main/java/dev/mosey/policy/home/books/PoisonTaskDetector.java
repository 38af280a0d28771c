package dev.mosey.policy.home.books;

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
public final class PoisonTaskDetector {

  private final LostNodes lostNodes;
  private final BooksLimits limits;
  private final ClockReading now;

  /** Creates a detector that evaluates node losses at the given time. */
  public PoisonTaskDetector(LostNodes lostNodes, BooksLimits limits, ClockReading now) {
    this.lostNodes = lostNodes;
    this.limits = limits;
    this.now = now;
  }

  /** Returns the reason to hold the task, or null if it should not be held. */
  public Reason holdReason(long job, TaskState task) {
    if (limits.poisonAfter() == 0 || task.phase() != TaskState.Phase.WAITING) {
      return null;
    }
    Set<NodeName> recentLosses = new TreeSet<>();
    Set<NodeName> unexplainedLosses = new TreeSet<>();
    for (TaskState.NodeLoss loss : task.losses()) {
      if (now.epochMillis() - loss.atMillis() <= limits.poisonWindowMillis()) {
        recentLosses.add(loss.node());
        if (!lostNodes.hasOtherCause(job, loss, limits.poisonCorrelationMillis())) {
          unexplainedLosses.add(loss.node());
        }
      }
    }
    boolean shouldHold =
        unexplainedLosses.size() >= limits.poisonAfter()
            || recentLosses.size() >= 2L * limits.poisonAfter();
    return shouldHold ? describeLosses(recentLosses, task) : null;
  }

  private static Reason describeLosses(Set<NodeName> nodes, TaskState task) {
    List<NodeName> orderedNodes = new ArrayList<>();
    for (TaskState.NodeLoss loss : task.losses()) {
      if (nodes.contains(loss.node()) && !orderedNodes.contains(loss.node())) {
        orderedNodes.add(loss.node());
      }
    }
    return PendingReasons.hostsDied(orderedNodes);
  }
}
