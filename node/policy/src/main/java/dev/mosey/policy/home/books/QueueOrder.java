package dev.mosey.policy.home.books;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.load.Loads;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * An ordered index of the jobs that can start a task. The index is derived from the jobs and never
 * stored. Jobs with a future begin time are kept separately, so that queue scans skip them.
 */
public final class QueueOrder {
  private final TreeMap<Integer, Map<String, TreeSet<QueueEntry>>> byPriority = new TreeMap<>();
  private final TreeSet<QueueEntry> deferredEntries =
      new TreeSet<>(
          Comparator.comparingLong((QueueEntry entry) -> entry.job.spec().beginMillis())
              .thenComparingLong(entry -> entry.job.number()));

  /** A queued job, with the priority and rank that it had when inserted. */
  static final class QueueEntry implements Comparable<QueueEntry> {
    private final Job job;
    private final int priority;
    private final long rank;
    private boolean isDeferred;

    private QueueEntry(Job job) {
      this.job = job;
      this.priority = job.priority();
      this.rank = job.rank();
    }

    @Override
    public int compareTo(QueueEntry other) {
      int byRank = Long.compare(rank, other.rank);
      return byRank != 0 ? byRank : Long.compare(job.number(), other.job.number());
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof QueueEntry that && compareTo(that) == 0;
    }

    @Override
    public int hashCode() {
      return Long.hashCode(job.number());
    }
  }

  /** True if the job has a begin time and has not been promoted to an immediate start. */
  public static boolean hasBeginTime(Job job) {
    return job.spec().beginMillis() > 0 && !job.runsNow();
  }

  /** Inserts, repositions or removes the job to match its current state. */
  void update(Job job) {
    boolean isEligible = !job.isHeld() && job.startableCount() > 0;
    QueueEntry previous = job.queueEntry;
    boolean isOrderUnchanged =
        previous != null && previous.priority == job.priority() && previous.rank == job.rank();
    if (isEligible && isOrderUnchanged) {
      return;
    }
    remove(job);
    if (isEligible) {
      QueueEntry entry = new QueueEntry(job);
      job.queueEntry = entry;
      if (hasBeginTime(job)) {
        entry.isDeferred = true;
        deferredEntries.add(entry);
      } else {
        enqueue(entry);
      }
    }
  }

  void remove(Job job) {
    QueueEntry entry = job.queueEntry;
    if (entry == null) {
      return;
    }
    job.queueEntry = null;
    if (entry.isDeferred) {
      deferredEntries.remove(entry);
      return;
    }
    Map<String, TreeSet<QueueEntry>> entriesByUser = byPriority.get(entry.priority);
    TreeSet<QueueEntry> entries = entriesByUser.get(job.spec().user());
    entries.remove(entry);
    if (entries.isEmpty()) {
      entriesByUser.remove(job.spec().user());
      if (entriesByUser.isEmpty()) {
        byPriority.remove(entry.priority);
      }
    }
  }

  private void enqueue(QueueEntry entry) {
    byPriority
        .computeIfAbsent(entry.priority, priority -> new TreeMap<>())
        .computeIfAbsent(entry.job.spec().user(), user -> new TreeSet<>())
        .add(entry);
  }

  /** True if no job can start a task now. */
  public boolean isEmpty() {
    return byPriority.isEmpty();
  }

  /** Enqueues the jobs whose begin time has been reached. */
  void advanceTime(long epochMillis) {
    while (!deferredEntries.isEmpty()
        && deferredEntries.first().job.spec().beginMillis() <= epochMillis) {
      QueueEntry entry = deferredEntries.pollFirst();
      entry.isDeferred = false;
      enqueue(entry);
    }
  }

  /** A cursor over the jobs of one user at one priority. */
  private static final class UserCursor implements Comparable<UserCursor> {
    private final String user;
    private final Iterator<QueueEntry> entries;
    private QueueEntry next;
    private double weight;

    private UserCursor(String user, Set<QueueEntry> entries, double weight) {
      this.user = user;
      this.entries = entries.iterator();
      this.next = this.entries.next();
      this.weight = weight;
    }

    /** Returns the next job, and adds its demand to the user's fair-share weight. */
    private Job nextJob() {
      Job job = next.job;
      weight +=
          ClusterUsage.START_CHARGE_SECONDS
              * job.startableCount()
              * Loads.demand(job.spec().resources());
      next = entries.hasNext() ? entries.next() : null;
      return job;
    }

    @Override
    public int compareTo(UserCursor other) {
      int result = Double.compare(weight, other.weight);
      return result != 0 ? result : next.compareTo(other.next);
    }

    @Override
    public boolean equals(Object other) {
      return this == other;
    }

    @Override
    public int hashCode() {
      return System.identityHashCode(this);
    }
  }

  /**
   * Visits jobs in scheduling order until the visitor returns false. Within a priority, the user
   * with the lowest weight goes next, counting the jobs already visited. Rank breaks ties.
   *
   * @param userWeights each user's fair-share weight
   */
  public void walk(ToDoubleFunction<String> userWeights, Predicate<Job> visitor) {
    walk(userWeights, user -> true, visitor);
  }

  /**
   * Visits the jobs of selected users in scheduling order.
   *
   * @param userFilter returns false to skip a user's remaining jobs
   */
  public void walk(
      ToDoubleFunction<String> userWeights, Predicate<String> userFilter, Predicate<Job> visitor) {
    for (Map<String, TreeSet<QueueEntry>> entriesByUser : byPriority.values()) {
      PriorityQueue<UserCursor> cursors = new PriorityQueue<>();
      entriesByUser.forEach((user, entries) ->
          cursors.add(new UserCursor(user, entries, userWeights.applyAsDouble(user))));
      while (!cursors.isEmpty()) {
        UserCursor cursor = cursors.remove();
        if (!userFilter.test(cursor.user)) {
          continue;
        }
        if (!visitor.test(cursor.nextJob())) {
          return;
        }
        if (cursor.next != null) {
          cursors.add(cursor);
        }
      }
    }
  }

  /** Returns the first jobs of each user at each priority. */
  Stream<Job> firstJobsPerUser(int limit) {
    return byPriority.values().stream()
        .flatMap(entriesByUser -> entriesByUser.values().stream())
        .flatMap(entries -> entries.stream().limit(limit))
        .map(entry -> entry.job);
  }
}
