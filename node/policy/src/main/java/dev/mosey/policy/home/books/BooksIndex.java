package dev.mosey.policy.home.books;

import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobSpec;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Predicate;

/**
 * Indexes derived from the jobs, so that no command has to scan them all: the queue, tasks by host,
 * dependents and totals.
 */
public final class BooksIndex {

  private final QueueOrder queue = new QueueOrder();
  private final Map<NodeName, Set<TaskKey>> tasksByHost = new TreeMap<>();
  private final Set<TaskKey> multiNodeTasks = new TreeSet<>();
  private final Map<JobId, Set<Long>> dependents = new HashMap<>();
  private final Set<JobId> awaitedStarts = new HashSet<>();
  private final JobsByName jobsByName = new JobsByName();
  private final TreeSet<Long> jobsToRecheck = new TreeSet<>();
  private final TreeSet<Backoff> backoffs =
      new TreeSet<>(
          Comparator.comparingLong(Backoff::untilMillis)
              .thenComparingLong(backoff -> backoff.job().number())
              .thenComparingInt(Backoff::position));
  private final ImmediateStarts immediateStarts;
  private final FairShareUsage usage;
  private final UserLoads userLoads;
  private final UserLimits userLimits;
  private TreeSet<ListSortKey> sortedJobs; // Built lazily, because only readers list jobs.
  private long eventTimeMillis;
  private long waitingTasks;
  private long liveTasks;

  /** A task that must not start before {@code untilMillis}. */
  private record Backoff(long untilMillis, Job job, int position) {}

  BooksIndex(BooksLimits limits) {
    this.immediateStarts = new ImmediateStarts(limits.startNow());
    this.usage = new FairShareUsage(limits.shareHalfLifeMillis());
    this.userLoads = new UserLoads();
    this.userLimits = limits.users();
  }

  /** Sets the usage accounting clock to the timestamp of the event being applied. */
  void setEventTime(BooksEvent event) {
    if (event instanceof BooksEvent.Placed placed) {
      eventTimeMillis = placed.at();
    } else if (event instanceof BooksEvent.Moved moved) {
      eventTimeMillis = moved.at();
    } else if (event instanceof BooksEvent.Requeued requeued) {
      eventTimeMillis = requeued.at();
    } else if (event instanceof BooksEvent.Ended ended) {
      eventTimeMillis = ended.at();
    } else if (event instanceof BooksEvent.Opened opened) {
      eventTimeMillis = opened.at();
    }
  }

  /** Returns the fair-share usage. Callers must not modify it. */
  public FairShareUsage usage() {
    return usage;
  }

  /** Returns the current load and demand of each user. Callers must not modify them. */
  public UserLoads userLoads() {
    return userLoads;
  }

  private void updateUsage(Job job, TaskState task, int sign) {
    usage.adjustCores(
        job.spec().user(),
        sign * userLimits.chargedCores(UserLoads.chargedResources(job.specOf(task.position()))),
        eventTimeMillis);
  }

  /** Adds a job to all indexes. */
  void addJob(Job job) {
    updateTotals(job, 1);
    queue.update(job);
    addToSortedJobs(job);
    jobsByName.update(job);
    job.taskStates().forEach(task -> addTask(job, task));
    registerDependencies(job);
  }

  /** Must be called before a job is modified. */
  void beforeChange(Job job) {
    updateTotals(job, -1);
    if (sortedJobs != null) {
      sortedJobs.remove(job);
    }
  }

  /** Replaces a job's specification, on which the keys of several indexes depend. */
  void replaceSpec(Job job, JobSpec spec) {
    queue.remove(job);
    jobsByName.remove(job);
    unregisterDependencies(job);
    job.update(spec);
    registerDependencies(job);
  }

  /** Returns the unfinished jobs by user and name. */
  public JobsByName jobsByName() {
    return jobsByName;
  }

  /** Schedules a dependency check if any job waits for this one to start. */
  public void onTaskRunning(JobId job) {
    if (awaitedStarts.contains(job)) {
      recheckDependents(job);
    }
  }

  /** True if a job with unresolved dependencies depends on this one. */
  public boolean hasDependents(JobId job) {
    return dependents.containsKey(job);
  }

  /** Must be called after a job is modified. */
  void afterChange(Job job) {
    updateTotals(job, 1);
    queue.update(job);
    addToSortedJobs(job);
    jobsByName.update(job);
    if (!job.spec().after().isEmpty() && areDependenciesResolved(job)) {
      unregisterDependencies(job);
    }
  }

  private void addToSortedJobs(Job job) {
    if (sortedJobs != null && !job.isEnded()) {
      sortedJobs.add(job);
    }
  }

  /** Returns the unfinished jobs in list order, building the index on first use. */
  NavigableSet<ListSortKey> sortedJobs(Collection<Job> allJobs) {
    if (sortedJobs == null) {
      sortedJobs = new TreeSet<>(ListSortKey.ORDER);
      allJobs.forEach(this::addToSortedJobs);
    }
    return sortedJobs;
  }

  private void updateTotals(Job job, int sign) {
    waitingTasks += (long) sign * job.waiting().size();
    liveTasks += (long) sign * (job.size() - job.endedCount());
    immediateStarts.updateTotals(job, sign);
    userLoads.updateTotals(job, sign);
  }

  void addTask(Job job, TaskState task) {
    if (task.hasRetryDelay()) {
      backoffs.add(new Backoff(task.notBeforeMillis(), job, task.position()));
    }
    if (task.isPlaced()) {
      updateUsage(job, task, 1);
      TaskKey key = new TaskKey(job.number(), task.position());
      if (task.group() != null) {
        multiNodeTasks.add(key);
      }
      forEachHeldHost(
          key,
          task,
          (node, share) -> tasksByHost.computeIfAbsent(node, _ -> new TreeSet<>()).add(share));
    }
  }

  void removeTask(Job job, TaskState task) {
    if (task != null && task.hasRetryDelay()) {
      backoffs.remove(new Backoff(task.notBeforeMillis(), job, task.position()));
    }
    if (task != null && task.isPlaced()) {
      updateUsage(job, task, -1);
      TaskKey key = new TaskKey(job.number(), task.position());
      multiNodeTasks.remove(key);
      forEachHeldHost(
          key,
          task,
          (node, share) -> {
            Set<TaskKey> hostTasks = tasksByHost.get(node);
            hostTasks.remove(share);
            if (hostTasks.isEmpty()) {
              tasksByHost.remove(node);
            }
          });
    }
  }

  private static void forEachHeldHost(
      TaskKey key, TaskState task, BiConsumer<NodeName, TaskKey> action) {
    List<HostId> hosts = task.hosts();
    for (int share = 0; share < hosts.size(); share++) {
      if (task.group() == null || task.group().endOf(share).isEmpty()) {
        action.accept(hosts.get(share).node(), key.withShare(share));
      }
    }
  }

  /** Returns the placed tasks that have a {@link NodeGroup}. Callers must not modify the set. */
  public Set<TaskKey> multiNodeTasks() {
    return multiNodeTasks;
  }

  private static boolean areDependenciesResolved(Job job) {
    if (job.isEnded()) {
      return true;
    }
    for (int i = 0; i < job.satisfiedByDependency().size(); i++) {
      if (!job.isDependencyMet(i)) {
        return false;
      }
    }
    return true;
  }

  /** Registers the job as a dependent of the jobs that it waits for. */
  void registerDependencies(Job job) {
    if (!areDependenciesResolved(job)) {
      for (After dependency : job.spec().after()) {
        dependents.computeIfAbsent(dependency.job(), jobId -> new TreeSet<>()).add(job.number());
        if (dependency.kind() == After.Kind.START) {
          awaitedStarts.add(dependency.job());
        }
      }
      jobsToRecheck.add(job.number());
    }
  }

  private void unregisterDependencies(Job job) {
    jobsToRecheck.remove(job.number());
    for (After dependency : job.spec().after()) {
      Set<Long> dependentJobs = dependents.get(dependency.job());
      if (dependentJobs != null && dependentJobs.remove(job.number()) && dependentJobs.isEmpty()) {
        dependents.remove(dependency.job());
        awaitedStarts.remove(dependency.job());
      }
    }
  }

  /** Schedules a dependency check for the jobs that depend on this one. */
  void recheckDependents(JobId job) {
    jobsToRecheck.addAll(dependents.getOrDefault(job, Set.of()));
  }

  Set<Long> jobsToRecheck() {
    return jobsToRecheck;
  }

  /**
   * Copies the state that cannot be derived from the jobs. Call this after adding the same jobs.
   */
  void copyStateFrom(BooksIndex other) {
    usage.restore(other.usage.snapshot());
    eventTimeMillis = other.eventTimeMillis;
    jobsToRecheck.clear();
    jobsToRecheck.addAll(other.jobsToRecheck);
  }

  /** Makes tasks eligible whose begin time or retry delay has passed. */
  public void advanceTime(long epochMillis) {
    queue.advanceTime(epochMillis);
    while (!backoffs.isEmpty() && backoffs.first().untilMillis() <= epochMillis) {
      Backoff backoff = backoffs.pollFirst();
      backoff.job().endRetryDelay(backoff.position());
      queue.update(backoff.job());
    }
  }

  /**
   * Returns the next job that qualifies automatically for an immediate start and passes the filter.
   */
  public Optional<Job> nextImmediateStart(Predicate<Job> mayStart) {
    return immediateStarts.next(queue, mayStart);
  }

  /** Returns the pending jobs in scheduling order. */
  public QueueOrder queue() {
    return queue;
  }

  /** Returns the tasks placed on a node. Callers must not modify the set. */
  public Set<TaskKey> placedAt(NodeName node) {
    return tasksByHost.getOrDefault(node, Set.of());
  }

  /** Returns the nodes on which tasks are placed. */
  public Set<NodeName> hosts() {
    return Collections.unmodifiableSet(tasksByHost.keySet());
  }

  long waitingTasks() {
    return waitingTasks;
  }

  long liveTasks() {
    return liveTasks;
  }
}
