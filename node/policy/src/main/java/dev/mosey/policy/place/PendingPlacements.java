package dev.mosey.policy.place;

import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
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
  private final long lapseMillis;
  private final Map<Long, List<Asking>> askings = new HashMap<>();

  /** Requests expire individually, so a declined task does not wait for the rest of its array. */
  private record Asking(BitSet positions, long atMillis) {}

  /**
   * Creates an empty tracker.
   *
   * @param lapseMillis the time after which a task that is still pending is matched again
   */
  public PendingPlacements(long lapseMillis) {
    this.lapseMillis = lapseMillis;
  }

  /** Records assignments that were sent to the home. */
  public void add(List<Assignment> assignments, long nowMillis) {
    for (Assignment assignment : assignments) {
      BitSet positions = positions(assignment.tasks());
      askings
          .computeIfAbsent(assignment.job(), job -> new ArrayList<>())
          .add(new Asking(positions, nowMillis));
    }
  }

  /** Stops tracking the tasks that are no longer among the queue heads. */
  public void seen(List<QueueHead> heads) {
    // A job may have several heads.
    Map<Long, BitSet> waiting = new HashMap<>();
    for (QueueHead head : heads) {
      long job = head.id().number();
      if (askings.containsKey(job)) {
        waiting.computeIfAbsent(job, j -> new BitSet()).or(positions(head.tasks()));
      }
    }
    askings.forEach(
        (job, ofJob) -> {
          BitSet still = waiting.getOrDefault(job, new BitSet());
          ofJob.forEach(asking -> asking.positions().and(still));
        });
    forget(asking -> asking.positions().isEmpty());
  }

  private void forget(Predicate<Asking> which) {
    askings.values().forEach(ofJob -> ofJob.removeIf(which));
    askings.values().removeIf(List::isEmpty);
  }

  /** Returns the queue heads without the tasks whose placement is pending. */
  public List<QueueHead> without(List<QueueHead> heads, long nowMillis) {
    forget(asking -> nowMillis - asking.atMillis() > lapseMillis);
    List<QueueHead> rest = new ArrayList<>(heads.size());
    for (QueueHead head : heads) {
      List<Asking> asked = askings.get(head.id().number());
      if (asked == null) {
        rest.add(head);
        continue;
      }
      BitSet waiting = positions(head.tasks());
      BitSet again = new BitSet();
      asked.forEach(asking -> again.or(asking.positions()));
      again.and(waiting);
      waiting.andNot(again);
      int left = Math.min(waiting.cardinality(), head.count() - again.cardinality());
      if (left > 0) {
        rest.add(head.with(runs(waiting), left));
      }
    }
    return rest;
  }

  private static BitSet positions(List<Run> tasks) {
    BitSet positions = new BitSet();
    tasks.forEach(run -> positions.set(run.from(), run.to() + 1));
    return positions;
  }

  private static List<Run> runs(BitSet positions) {
    List<Run> runs = new ArrayList<>();
    int from = positions.nextSetBit(0);
    while (from >= 0) {
      int after = positions.nextClearBit(from);
      runs.add(new Run(from, after - 1));
      from = positions.nextSetBit(after);
    }
    return runs;
  }
}
