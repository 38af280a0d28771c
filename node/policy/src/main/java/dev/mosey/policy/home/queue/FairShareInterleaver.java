package dev.mosey.policy.home.queue;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.books.TaskRangeSet;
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
public final class FairShareInterleaver {
  private static final int RANGES_MAX = 32;

  private FairShareInterleaver() {}

  /** One user's queue heads at one priority. */
  private static final class UserQueue implements Comparable<UserQueue> {
    private final Deque<QueueHead> heads = new ArrayDeque<>();
    private final int order;
    private double weight;
    private int chunkSize = 1;

    private UserQueue(int order, double weight) {
      this.order = order;
      this.weight = weight;
    }

    /** Removes and returns the next chunk. */
    private QueueHead nextChunk() {
      QueueHead head = heads.removeFirst();
      int taskCount = Math.min(chunkSize, head.count());
      chunkSize = Math.min(Integer.MAX_VALUE / 2, 2 * chunkSize);
      weight +=
          ClusterUsage.START_CHARGE_SECONDS * taskCount * Loads.demand(head.spec().resources());
      TaskRangeSet headTasks = TaskRangeSet.of(head.tasks());
      if (taskCount >= headTasks.size()) {
        return head;
      }
      List<Run> chunk = headTasks.first(taskCount, RANGES_MAX);
      TaskRangeSet remaining = headTasks.minus(TaskRangeSet.of(chunk));
      heads.addFirst(
          head.withTasks(remaining.ranges(), head.count() - TaskRangeSet.of(chunk).size()));
      return head.withTasks(chunk, TaskRangeSet.of(chunk).size());
    }

    @Override
    public int compareTo(UserQueue other) {
      int result = Double.compare(weight, other.weight);
      return result != 0 ? result : Integer.compare(order, other.order);
    }

    @Override
    public boolean equals(Object other) {
      return this == other;
    }

    @Override
    public int hashCode() {
      return order;
    }
  }

  /**
   * Interleaves the heads at each priority for which several users have pending jobs.
   *
   * @param heads the queue heads, in order
   * @param max limits the size of the result when splitting adds heads
   * @param userWeights each user's fair-share weight; lower values go first
   */
  public static List<QueueHead> interleave(
      List<QueueHead> heads, int max, ToDoubleFunction<String> userWeights) {
    List<QueueHead> result = new ArrayList<>();
    int from = 0;
    while (from < heads.size()) {
      int to = from;
      Map<String, UserQueue> userQueues = new HashMap<>();
      while (to < heads.size() && heads.get(to).priority() == heads.get(from).priority()) {
        QueueHead head = heads.get(to++);
        String user = head.spec().user();
        userQueues
            .computeIfAbsent(
                user, key -> new UserQueue(userQueues.size(), userWeights.applyAsDouble(user)))
            .heads
            .add(head);
      }
      if (userQueues.size() == 1) {
        result.addAll(heads.subList(from, to));
      } else {
        drainInto(new PriorityQueue<>(userQueues.values()), Math.max(max, heads.size()), result);
      }
      from = to;
    }
    return result;
  }

  private static void drainInto(
      PriorityQueue<UserQueue> userQueues, int max, List<QueueHead> result) {
    while (!userQueues.isEmpty() && result.size() < max) {
      UserQueue userQueue = userQueues.remove();
      result.add(userQueue.nextChunk());
      if (!userQueue.heads.isEmpty()) {
        userQueues.add(userQueue);
      }
    }
  }
}
