package dev.mosey.policy.home.books;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.List;

/**
 * Records when nodes were lost and which jobs of this home ran on them. This distinguishes a task
 * that crashes nodes from one that was running when a whole rack lost power. Derived entirely from
 * the journal.
 */
final class LostNodes {
  /** The number of recent losses to retain. Not configurable, because it affects journal replay. */
  private static final int LOSSES_MAX = 200;

  /**
   * Timestamps this close together refer to the same loss. They vary because they are computed from
   * two clocks.
   */
  private static final long TOLERANCE_MILLIS = 1_000;

  private final List<BooksSnapshot.LostNodePart> losses = new ArrayList<>();

  LostNodes() {}

  LostNodes(List<BooksSnapshot.LostNodePart> parts) {
    losses.addAll(parts);
  }

  List<BooksSnapshot.LostNodePart> snapshot() {
    return List.copyOf(losses);
  }

  /** Records the loss of a node. */
  void recordLoss(NodeName node, long atMillis) {
    if (indexOf(node, atMillis) < 0) {
      losses.add(new BooksSnapshot.LostNodePart(node, atMillis, List.of()));
      if (losses.size() > LOSSES_MAX) {
        losses.removeFirst();
      }
    }
  }

  /** Records the loss of a node that was running a task of the job. */
  void recordLoss(NodeName node, long atMillis, long job) {
    recordLoss(node, atMillis);
    int index = indexOf(node, atMillis);
    BooksSnapshot.LostNodePart loss = losses.get(index);
    if (!loss.jobs().contains(job)) {
      List<Long> jobs = new ArrayList<>(loss.jobs());
      jobs.add(job);
      losses.set(index, new BooksSnapshot.LostNodePart(node, loss.atMillis(), jobs));
    }
  }

  private int indexOf(NodeName node, long atMillis) {
    for (int i = losses.size() - 1; i >= 0; i--) {
      BooksSnapshot.LostNodePart loss = losses.get(i);
      if (loss.node().equals(node) && Math.abs(loss.atMillis() - atMillis) <= TOLERANCE_MILLIS) {
        return i;
      }
    }
    return -1;
  }

  /**
   * True if another node that was not running the job was lost at about the same time, which
   * suggests a cause other than the job.
   *
   * @param withinMillis the maximum time between the two losses
   */
  boolean hasOtherCause(long job, TaskState.NodeLoss loss, long withinMillis) {
    return losses.stream()
        .anyMatch(other ->
            !other.node().equals(loss.node())
                && Math.abs(other.atMillis() - loss.atMillis()) <= withinMillis
                && !other.jobs().contains(job));
  }
}
