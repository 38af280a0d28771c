package dev.mosey.policy.home;

import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Indexes derived from the jobs, so that no command has to scan them all: the queue, tasks by host,
 * dependents and totals.
 */
final class BooksIndex {
  private final NodeName home;
  private final QueueOrder queue = new QueueOrder();
  private final Map<NodeName, Set<TaskKey>> placedAt = new TreeMap<>();
  private final Map<JobId, Set<Long>> dependents = new HashMap<>();
  private final TreeSet<Long> unsettled = new TreeSet<>();
  private final TreeSet<Rest> rests =
      new TreeSet<>(
          Comparator.comparingLong(Rest::untilMillis)
              .thenComparingLong(rest -> rest.job().number())
              .thenComparingInt(Rest::position));
  private final ImmediateStarts firstStarts;
  private final FairShareUsage usage;
  private final UserLoads userLoads;
  private TreeSet<ListSortKey> listed; // Built lazily, because only readers list jobs.
  private long atMillis;
  private long waitingTasks;
  private long liveTasks;

  /** A task that must not start before {@code untilMillis}. */
  private record Rest(long untilMillis, Job job, int position) {}

  BooksIndex(NodeName home, BooksLimits limits) {
    this.home = home;
    this.firstStarts = new ImmediateStarts(limits.startNow());
    this.usage = new FairShareUsage(limits.shareHalfLifeMillis());
    this.userLoads = new UserLoads(limits.users());
  }

  /** Sets the time used for usage accounting to that of the event being applied. */
  void at(BooksEvent event) {
    if (event instanceof BooksEvent.Placed placed) {
      atMillis = placed.at();
    } else if (event instanceof BooksEvent.Moved moved) {
      atMillis = moved.at();
    } else if (event instanceof BooksEvent.Requeued requeued) {
      atMillis = requeued.at();
    } else if (event instanceof BooksEvent.Ended ended) {
      atMillis = ended.at();
    } else if (event instanceof BooksEvent.Opened opened) {
      atMillis = opened.at();
    }
  }

  /** Returns the fair-share usage. Callers must not modify it. */
  FairShareUsage usage() {
    return usage;
  }

  /** Returns the current load and demand of each user. Callers must not modify them. */
  UserLoads userLoads() {
    return userLoads;
  }

  private void use(Job job, int sign) {
    usage.change(job.spec().user(), sign * Loads.demand(job.spec().resources()), atMillis);
  }

  /** Adds a job to all indexes. */
  void enter(Job job) {
    count(job, 1);
    queue.update(job);
    list(job);
    job.elements().forEach(element -> place(job, element));
    hangOn(job);
  }

  /** Must be called before a job is modified. */
  void before(Job job) {
    count(job, -1);
    if (listed != null) {
      listed.remove(job);
    }
  }

  /** Must be called after a job is modified. */
  void after(Job job) {
    count(job, 1);
    queue.update(job);
    list(job);
    if (!job.spec().after().isEmpty() && isSettled(job)) {
      letGo(job);
    }
  }

  private void list(Job job) {
    if (listed != null && !job.isEnded()) {
      listed.add(job);
    }
  }

  /** Returns the unfinished jobs in list order, building the index on first use. */
  NavigableSet<ListSortKey> listed(Collection<Job> all) {
    if (listed == null) {
      listed = new TreeSet<>(ListSortKey.ORDER);
      all.forEach(this::list);
    }
    return listed;
  }

  private void count(Job job, int sign) {
    waitingTasks += (long) sign * job.waiting().size();
    liveTasks += (long) sign * (job.size() - job.endedCount());
    firstStarts.count(job, sign);
    userLoads.count(job, sign);
  }

  void place(Job job, TaskState element) {
    if (element.rests()) {
      rests.add(new Rest(element.notBeforeMillis(), job, element.position()));
    }
    if (element.isPlaced()) {
      use(job, 1);
      placedAt
          .computeIfAbsent(element.host().node(), n -> new TreeSet<>())
          .add(new TaskKey(job.number(), element.position()));
    }
  }

  void unplace(Job job, TaskState old) {
    if (old != null && old.rests()) {
      rests.remove(new Rest(old.notBeforeMillis(), job, old.position()));
    }
    if (old != null && old.isPlaced()) {
      use(job, -1);
      Set<TaskKey> there = placedAt.get(old.host().node());
      there.remove(new TaskKey(job.number(), old.position()));
      if (there.isEmpty()) {
        placedAt.remove(old.host().node());
      }
    }
  }

  private static boolean isSettled(Job job) {
    if (job.isEnded()) {
      return true;
    }
    for (int i = 0; i < job.met().size(); i++) {
      if (!job.isMet(i)) {
        return false;
      }
    }
    return true;
  }

  /** Registers the job as a dependent of the jobs that it waits for. */
  void hangOn(Job job) {
    if (!isSettled(job)) {
      for (After after : job.spec().after()) {
        dependents.computeIfAbsent(after.job(), j -> new TreeSet<>()).add(job.number());
      }
      unsettled.add(job.number());
    }
  }

  private void letGo(Job job) {
    unsettled.remove(job.number());
    for (After after : job.spec().after()) {
      Set<Long> others = dependents.get(after.job());
      if (others != null && others.remove(job.number()) && others.isEmpty()) {
        dependents.remove(after.job());
      }
    }
  }

  boolean hasDependents(long job) {
    return dependents.containsKey(new JobId(home, job));
  }

  /** Schedules a dependency check for the jobs that depend on this one. */
  void stir(JobId job) {
    unsettled.addAll(dependents.getOrDefault(job, Set.of()));
  }

  Set<Long> unsettled() {
    return unsettled;
  }

  /**
   * Copies the state that cannot be derived from the jobs. Call this after adding the same jobs.
   */
  void same(BooksIndex other) {
    usage.restore(other.usage.parts());
    atMillis = other.atMillis;
    unsettled.clear();
    unsettled.addAll(other.unsettled);
  }

  /** Makes tasks eligible whose begin time or retry delay has passed. */
  void timeIs(long epochMillis) {
    queue.timeIs(epochMillis);
    while (!rests.isEmpty() && rests.first().untilMillis() <= epochMillis) {
      Rest rest = rests.pollFirst();
      rest.job().wake(rest.position());
      queue.update(rest.job());
    }
  }

  /**
   * Returns the next job that qualifies automatically for an immediate start and passes the filter.
   */
  Optional<Job> firstToStart(Predicate<Job> mayStart) {
    return firstStarts.next(queue, mayStart);
  }

  QueueOrder queue() {
    return queue;
  }

  Set<TaskKey> placedAt(NodeName node) {
    return placedAt.getOrDefault(node, Set.of());
  }

  Set<NodeName> hosts() {
    return Collections.unmodifiableSet(placedAt.keySet());
  }

  long waitingTasks() {
    return waitingTasks;
  }

  long liveTasks() {
    return liveTasks;
  }
}
