package dev.mosey.policy.home;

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
  private static final int KEPT = 200;

  /**
   * Timestamps this close together refer to the same loss. They vary because they are computed from
   * two clocks.
   */
  private static final long SAME_MILLIS = 1_000;

  private final List<BooksSnapshot.LostPart> newest = new ArrayList<>();

  LostNodes() {}

  LostNodes(List<BooksSnapshot.LostPart> parts) {
    newest.addAll(parts);
  }

  List<BooksSnapshot.LostPart> snapshot() {
    return List.copyOf(newest);
  }

  /** Records the loss of a node. */
  void note(NodeName node, long atMillis) {
    if (find(node, atMillis) < 0) {
      newest.add(new BooksSnapshot.LostPart(node, atMillis, List.of()));
      if (newest.size() > KEPT) {
        newest.removeFirst();
      }
    }
  }

  /** Records the loss of a node that was running a task of the job. */
  void note(NodeName node, long atMillis, long job) {
    note(node, atMillis);
    int at = find(node, atMillis);
    BooksSnapshot.LostPart part = newest.get(at);
    if (!part.jobs().contains(job)) {
      List<Long> jobs = new ArrayList<>(part.jobs());
      jobs.add(job);
      newest.set(at, new BooksSnapshot.LostPart(node, part.atMillis(), jobs));
    }
  }

  private int find(NodeName node, long atMillis) {
    for (int i = newest.size() - 1; i >= 0; i--) {
      BooksSnapshot.LostPart part = newest.get(i);
      if (part.node().equals(node) && Math.abs(part.atMillis() - atMillis) <= SAME_MILLIS) {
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
  boolean hasOtherCause(long job, TaskState.Loss loss, long withinMillis) {
    return newest.stream()
        .anyMatch(
            other ->
                !other.node().equals(loss.node())
                    && Math.abs(other.atMillis() - loss.atMillis()) <= withinMillis
                    && !other.jobs().contains(job));
  }
}
