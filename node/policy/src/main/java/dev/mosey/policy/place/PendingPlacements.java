package dev.mosey.policy.place;

import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Tracks placements that were sent to the home but may not be committed yet. Their tasks still
 * appear in the queue heads and must not be matched again. Once a task leaves the heads, it is no
 * longer tracked, so a requeued task can be matched immediately. Not thread-safe.
 */
public final class PendingPlacements {
  private final long expiryMillis;
  private final Map<Long, List<PlacementRequest>> requestsByJob = new HashMap<>();

  /** Requests expire individually, so a declined task does not wait for the rest of its array. */
  private record PlacementRequest(BitSet positions, long atMillis) {}

  /**
   * Creates an empty tracker.
   *
   * @param expiryMillis the time after which a task that is still pending is matched again
   */
  public PendingPlacements(long expiryMillis) {
    this.expiryMillis = expiryMillis;
  }

  /** Records assignments that were sent to the home. */
  public void add(List<Assignment> assignments, long nowMillis) {
    for (Assignment assignment : assignments) {
      BitSet positions = toPositions(assignment.tasks());
      requestsByJob
          .computeIfAbsent(assignment.job(), job -> new ArrayList<>())
          .add(new PlacementRequest(positions, nowMillis));
    }
  }

  /** Stops tracking the tasks that are no longer among the queue heads. */
  public void onQueueChanged(List<QueueHead> heads) {
    // A job may have several heads.
    Map<Long, BitSet> queuedByJob = new HashMap<>();
    for (QueueHead head : heads) {
      long job = head.id().number();
      if (requestsByJob.containsKey(job)) {
        queuedByJob.computeIfAbsent(job, _ -> new BitSet()).or(toPositions(head.tasks()));
      }
    }
    requestsByJob.forEach((job, requests) -> {
      BitSet stillQueued = queuedByJob.getOrDefault(job, new BitSet());
      requests.forEach(request -> request.positions().and(stillQueued));
    });
    removeIf(request -> request.positions().isEmpty());
  }

  private void removeIf(Predicate<PlacementRequest> predicate) {
    requestsByJob.values().forEach(requests -> requests.removeIf(predicate));
    requestsByJob.values().removeIf(List::isEmpty);
  }

  /** Returns the queue heads without the tasks whose placement is pending. */
  public List<QueueHead> excludeFrom(List<QueueHead> heads, long nowMillis) {
    removeIf(request -> nowMillis - request.atMillis() > expiryMillis);
    List<QueueHead> remainingHeads = new ArrayList<>(heads.size());
    for (QueueHead head : heads) {
      List<PlacementRequest> requests = requestsByJob.get(head.id().number());
      if (requests == null) {
        remainingHeads.add(head);
        continue;
      }
      BitSet queuedTasks = toPositions(head.tasks());
      BitSet alreadyRequested = new BitSet();
      requests.forEach(request -> alreadyRequested.or(request.positions()));
      alreadyRequested.and(queuedTasks);
      queuedTasks.andNot(alreadyRequested);
      int remainingCount =
          Math.min(queuedTasks.cardinality(), head.count() - alreadyRequested.cardinality());
      if (remainingCount > 0) {
        remainingHeads.add(head.withTasks(toRanges(queuedTasks), remainingCount));
      }
    }
    return remainingHeads;
  }

  private static BitSet toPositions(List<Run> tasks) {
    BitSet positions = new BitSet();
    tasks.forEach(range -> positions.set(range.from(), range.to() + 1));
    return positions;
  }

  private static List<Run> toRanges(BitSet positions) {
    List<Run> ranges = new ArrayList<>();
    int from = positions.nextSetBit(0);
    while (from >= 0) {
      int end = positions.nextClearBit(from);
      ranges.add(new Run(from, end - 1));
      from = positions.nextSetBit(end);
    }
    return ranges;
  }
}
