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
 * What follows from the jobs and is kept so that no command looks at all of them: the queue, what
 * is where, who hangs on whom, and the sums.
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
  private TreeSet<ListSortKey>
      listed; // null until somebody asks for a list: a home itself never does
  private long atMillis;
  private long waitingTasks;
  private long liveTasks;

  /** A task that may not start before its time. */
  private record Rest(long untilMillis, Job job, int position) {}

  BooksIndex(NodeName home, BooksLimits limits) {
    this.home = home;
    this.firstStarts = new ImmediateStarts(limits.startNow());
    this.usage = new FairShareUsage(limits.shareHalfLifeMillis());
    this.userLoads = new UserLoads(limits.users());
  }

  /** An event is applied: what follows from it happens when that did. */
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

  /** What users have used; only to read. */
  FairShareUsage usage() {
    return usage;
  }

  /** What users have and want now; only to read. */
  UserLoads userLoads() {
    return userLoads;
  }

  private void use(Job job, int sign) {
    usage.change(job.spec().user(), sign * Loads.demand(job.spec().resources()), atMillis);
  }

  /** A job that is new here. */
  void enter(Job job) {
    count(job, 1);
    queue.update(job);
    list(job);
    job.elements().forEach(element -> place(job, element));
    hangOn(job);
  }

  /** To be called before a job is changed. */
  void before(Job job) {
    count(job, -1);
    if (listed != null) {
      listed.remove(job);
    }
  }

  /** To be called after a job was changed. */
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

  /** What has not ended of these jobs, which are all, in the order of lists. */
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

  /** Notes on whom the job waits. */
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

  /** Something of the job has ended: those that hang on it are to be looked at. */
  void stir(JobId job) {
    unsettled.addAll(dependents.getOrDefault(job, Set.of()));
  }

  Set<Long> unsettled() {
    return unsettled;
  }

  /** After the same jobs were entered: what does not follow from them. */
  void same(BooksIndex other) {
    usage.restore(other.usage.parts());
    atMillis = other.atMillis;
    unsettled.clear();
    unsettled.addAll(other.unsettled);
  }

  /** Lets in what has waited for its time. */
  void timeIs(long epochMillis) {
    queue.timeIs(epochMillis);
    while (!rests.isEmpty() && rests.first().untilMillis() <= epochMillis) {
      Rest rest = rests.pollFirst();
      rest.job().wake(rest.position());
      queue.update(rest.job());
    }
  }

  /** A job that is to start now whatever the load, though nobody said so; of those that may. */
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
