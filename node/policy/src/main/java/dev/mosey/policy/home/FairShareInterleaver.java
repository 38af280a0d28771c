package dev.mosey.policy.home;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.event.BooksEvent.Run;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.function.ToDoubleFunction;

/**
 * Splits the arrays of competing users into chunks and interleaves them, so that the first array
 * does not take all free slots. Each chunk of a user is twice as large as the previous one, so a
 * few chunks can fill many slots.
 */
final class FairShareInterleaver {
  private static final int RUNS_MAX = 32;

  private FairShareInterleaver() {}

  /** One user's queue heads at one priority. */
  private static final class Line implements Comparable<Line> {
    private final Deque<QueueHead> heads = new ArrayDeque<>();
    private final int place;
    private double used;
    private int helping = 1;

    private Line(int place, double used) {
      this.place = place;
      this.used = used;
    }

    /** Removes and returns the next chunk. */
    private QueueHead take() {
      QueueHead head = heads.removeFirst();
      int tasks = Math.min(helping, head.count());
      helping = Math.min(Integer.MAX_VALUE / 2, 2 * helping);
      used += ClusterUsage.BEGUN_SECONDS * tasks * Loads.demand(head.spec().resources());
      TaskRangeSet listed = TaskRangeSet.of(head.tasks());
      if (tasks >= listed.size()) {
        return head;
      }
      List<Run> first = listed.first(tasks, RUNS_MAX);
      TaskRangeSet rest = listed.minus(TaskRangeSet.of(first));
      heads.addFirst(head.with(rest.runs(), head.count() - TaskRangeSet.of(first).size()));
      return head.with(first, TaskRangeSet.of(first).size());
    }

    @Override
    public int compareTo(Line other) {
      int result = Double.compare(used, other.used);
      return result != 0 ? result : Integer.compare(place, other.place);
    }

    @Override
    public boolean equals(Object other) {
      return this == other;
    }

    @Override
    public int hashCode() {
      return place;
    }
  }

  /**
   * Interleaves the heads at each priority for which several users have pending jobs.
   *
   * @param heads the queue heads, in order
   * @param max limits the size of the result when splitting adds heads
   * @param used each user's fair-share weight; lower values go first
   */
  static List<QueueHead> of(List<QueueHead> heads, int max, ToDoubleFunction<String> used) {
    List<QueueHead> result = new ArrayList<>();
    int from = 0;
    while (from < heads.size()) {
      int to = from;
      Map<String, Line> lines = new HashMap<>();
      while (to < heads.size() && heads.get(to).priority() == heads.get(from).priority()) {
        QueueHead head = heads.get(to++);
        String user = head.spec().user();
        lines
            .computeIfAbsent(user, any -> new Line(lines.size(), used.applyAsDouble(user)))
            .heads
            .add(head);
      }
      if (lines.size() == 1) {
        result.addAll(heads.subList(from, to));
      } else {
        serve(new PriorityQueue<>(lines.values()), Math.max(max, heads.size()), result);
      }
      from = to;
    }
    return result;
  }

  private static void serve(PriorityQueue<Line> lines, int max, List<QueueHead> result) {
    while (!lines.isEmpty() && result.size() < max) {
      Line next = lines.remove();
      result.add(next.take());
      if (!next.heads.isEmpty()) {
        lines.add(next);
      }
    }
  }
}
