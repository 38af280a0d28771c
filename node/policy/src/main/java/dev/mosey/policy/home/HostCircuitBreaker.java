package dev.mosey.policy.home;

import dev.mosey.policy.home.books.CircuitBreakerSettings;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Excludes hosts on which the tasks of one home keep failing.
 *
 * <p>The breaker counts consecutive tasks that fail to start or fail immediately on a host.
 * Failures of a job that also fails elsewhere are ignored. If the job has succeeded elsewhere, each
 * task counts. Any other job counts once, and only while some task succeeds on another host.
 *
 * <p>A broken host can fail a whole array before one task has finished elsewhere. At the threshold,
 * it therefore gets no more tasks of that job until those on other hosts show where the fault lies.
 *
 * <p>An excluded host receives one probe task at a time, with exponential backoff, and is
 * readmitted when a task succeeds. Times are in boot-time milliseconds. The state is not durable.
 */
public final class HostCircuitBreaker {
  private static final int FAILURES_MAX = 100;
  private static final int TRACKED_JOBS_MAX = 1_000;
  private static final int DOUBLINGS_MAX = 20;

  private record Failure(TaskKey task, long atMillis, String reason) {}

  private record Suspect(NodeName node, long job) {}

  /** The recent failures and probe state of one host. */
  private static final class HostHealth {
    private final List<Failure> failures = new ArrayList<>();
    private long lastSuccessMillis = Long.MIN_VALUE;
    private String exclusionReason;
    private int probeCount;
    private long nextProbeMillis;
    private TaskKey probeTask;
    private long probeStartMillis;

    private HostHealth copy() {
      HostHealth copy = new HostHealth();
      copy.failures.addAll(failures);
      copy.lastSuccessMillis = lastSuccessMillis;
      copy.exclusionReason = exclusionReason;
      copy.probeCount = probeCount;
      copy.nextProbeMillis = nextProbeMillis;
      copy.probeTask = probeTask;
      copy.probeStartMillis = probeStartMillis;
      return copy;
    }
  }

  private final CircuitBreakerSettings settings;
  private final Map<NodeName, HostHealth> healthByHost = new TreeMap<>();
  private final Map<Long, Map<NodeName, Long>> successesByJob = new LinkedHashMap<>();
  private final Map<NodeName, String> foreignHosts = new TreeMap<>();
  private final Map<Suspect, Long> suspectedUntilMillis = new HashMap<>();
  private Set<Suspect> lastSuspects = Set.of();
  private Set<NodeName> lastBlockedHosts = Set.of();
  private Set<NodeName> lastExcludedHosts = Set.of();

  /** Creates a circuit breaker with no recorded failures. */
  public HostCircuitBreaker(CircuitBreakerSettings settings) {
    this.settings = settings;
  }

  HostCircuitBreaker copy() {
    HostCircuitBreaker copy = new HostCircuitBreaker(settings);
    healthByHost.forEach((node, health) -> copy.healthByHost.put(node, health.copy()));
    copy.foreignHosts.putAll(foreignHosts);
    copy.suspectedUntilMillis.putAll(suspectedUntilMillis);
    copy.lastSuspects = lastSuspects;
    copy.lastBlockedHosts = lastBlockedHosts;
    copy.lastExcludedHosts = lastExcludedHosts;
    copy.successesByJob.putAll(successesByJob);
    return copy;
  }

  /** True if a failure after this run time counts as immediate. */
  boolean isImmediateFailure(long runTimeMillis) {
    return runTimeMillis <= settings.immediateFailureMillis();
  }

  /**
   * Records that a task failed to start, or failed immediately, on a host.
   *
   * @param reason a one-line description of the failure
   */
  void recordFailure(NodeName node, TaskKey task, String reason, long nowMillis) {
    if (settings.failureThreshold() == 0) {
      return;
    }
    HostHealth health = healthOf(node);
    health.failures.removeIf(failure -> failure.task().equals(task));
    if (clearIfFailedElsewhere(node, task.job())) {
      return;
    }
    health.failures.add(new Failure(task, nowMillis, reason));
    if (health.failures.size() > FAILURES_MAX) {
      health.failures.removeFirst();
    }
    if (health.exclusionReason != null && task.equals(health.probeTask)) {
      health.probeTask = null;
      scheduleProbe(health, nowMillis);
    }
    updateExclusions(nowMillis);
  }

  /**
   * True if one job accounts for enough failures to exclude the host, were the job known to work.
   */
  boolean awaitsVerdict(NodeName node, long job) {
    HostHealth health = healthByHost.get(node);
    return health != null
        && health.exclusionReason == null
        && health.failures.stream().filter(failure -> failure.task().job() == job).count()
            >= settings.failureThreshold();
  }

  /** Keeps a job off a host while its tasks on other hosts are too young to tell. */
  void suspect(NodeName node, long job, long nowMillis) {
    suspectedUntilMillis.put(
        new Suspect(node, job),
        nowMillis + settings.immediateFailureMillis() + settings.backoffMillis());
  }

  /**
   * If the job has also failed on another host, clears its failures on all hosts and returns true.
   */
  private boolean clearIfFailedElsewhere(NodeName node, long job) {
    boolean hasFailedElsewhere = false;
    for (Map.Entry<NodeName, HostHealth> entry : healthByHost.entrySet()) {
      if (!entry.getKey().equals(node)) {
        hasFailedElsewhere |=
            entry.getValue().failures.removeIf(failure -> failure.task().job() == job);
      }
    }
    if (hasFailedElsewhere) {
      healthOf(node).failures.removeIf(failure -> failure.task().job() == job);
      readmitClearedHosts();
    }
    return hasFailedElsewhere;
  }

  /** Clears the failures of the matching tasks, which their hosts did not cause. */
  void clearFailures(Predicate<TaskKey> taskFilter) {
    healthByHost
        .values()
        .forEach(health -> health.failures.removeIf(failure -> taskFilter.test(failure.task())));
    readmitClearedHosts();
  }

  private void readmitClearedHosts() {
    for (HostHealth health : healthByHost.values()) {
      if (health.exclusionReason != null && health.failures.isEmpty()) {
        readmit(health);
      }
    }
  }

  /** Records that a task succeeded on a host, or ran long enough to show that the host works. */
  void recordSuccess(NodeName node, TaskKey task, long nowMillis) {
    if (settings.failureThreshold() == 0) {
      return;
    }
    HostHealth health = healthOf(node);
    health.lastSuccessMillis = nowMillis;
    health.failures.clear();
    if (health.exclusionReason != null) {
      readmit(health);
    }
    recordJobWorks(node, task, nowMillis);
  }

  private void recordJobWorks(NodeName node, TaskKey task, long nowMillis) {
    // Copies of the breaker share the inner maps, so these are replaced and never modified.
    Map<NodeName, Long> successes =
        new HashMap<>(successesByJob.getOrDefault(task.job(), Map.of()));
    successes.put(node, nowMillis);
    successesByJob.put(task.job(), successes);
    if (successesByJob.size() > TRACKED_JOBS_MAX) {
      Iterator<Long> oldest = successesByJob.keySet().iterator();
      oldest.next();
      oldest.remove();
    }
    updateExclusions(nowMillis);
  }

  /** Clears a host's failures and readmits it at the operator's request. */
  void reset(NodeName node) {
    HostHealth health = healthByHost.get(node);
    if (health != null) {
      health.failures.clear();
      if (health.exclusionReason != null) {
        readmit(health);
      }
    }
  }

  private HostHealth healthOf(NodeName node) {
    return healthByHost.computeIfAbsent(node, name -> new HostHealth());
  }

  private void readmit(HostHealth health) {
    health.exclusionReason = null;
    health.probeTask = null;
    health.probeCount = 0;
  }

  private void updateExclusions(long nowMillis) {
    for (Map.Entry<NodeName, HostHealth> entry : healthByHost.entrySet()) {
      HostHealth health = entry.getValue();
      health.failures.removeIf(failure -> nowMillis - failure.atMillis() > settings.windowMillis());
      int count =
          health.exclusionReason == null ? countFailures(entry.getKey(), health, nowMillis) : 0;
      if (count >= settings.failureThreshold()) {
        health.exclusionReason =
            count
                + " tasks in a row failed immediately on this node, while other nodes work; last"
                + " failure: "
                + health.failures.getLast().reason();
        scheduleProbe(health, nowMillis);
      }
    }
  }

  private int countFailures(NodeName node, HostHealth health, long nowMillis) {
    int confirmedFailures = 0;
    Set<Long> otherJobs = new LinkedHashSet<>();
    for (Failure failure : health.failures) {
      if (hasSucceededElsewhere(node, failure.task().job(), nowMillis)) {
        confirmedFailures++;
      } else {
        otherJobs.add(failure.task().job());
      }
    }
    return confirmedFailures + (hasAnySuccessElsewhere(node, nowMillis) ? otherJobs.size() : 0);
  }

  private boolean hasSucceededElsewhere(NodeName node, long job, long nowMillis) {
    return successesByJob.getOrDefault(job, Map.of()).entrySet().stream()
        .anyMatch(success ->
            !success.getKey().equals(node)
                && nowMillis - success.getValue() <= settings.windowMillis());
  }

  private boolean hasAnySuccessElsewhere(NodeName node, long nowMillis) {
    return healthByHost.entrySet().stream()
        .anyMatch(other ->
            !other.getKey().equals(node)
                && other.getValue().exclusionReason == null
                && other.getValue().lastSuccessMillis >= nowMillis - settings.windowMillis());
  }

  private void scheduleProbe(HostHealth health, long nowMillis) {
    long delayMillis = settings.backoffMillis() << Math.min(health.probeCount, DOUBLINGS_MAX);
    health.probeCount++;
    health.nextProbeMillis = nowMillis + Math.min(delayMillis, settings.backoffMaxMillis());
  }

  /**
   * Records whether a host is bound to different job records with this home's name.
   *
   * @param home the home's name, or null if the host accepts this home's orders
   */
  void setForeignBinding(NodeName node, NodeName home) {
    if (home == null) {
      foreignHosts.remove(node);
    } else {
      foreignHosts.put(
          node,
          "this node is still bound to earlier job records of "
              + home
              + "; if those are permanently lost, run 'mosctl forget "
              + home
              + "'");
    }
  }

  /**
   * Returns how many tasks may be placed on the host: 0, 1 for a probe, or {@code
   * Integer.MAX_VALUE}.
   */
  int placementLimit(NodeName node, long nowMillis) {
    if (foreignHosts.containsKey(node)) {
      return 0;
    }
    HostHealth health = healthByHost.get(node);
    if (health == null || health.exclusionReason == null) {
      return Integer.MAX_VALUE;
    }
    return health.probeTask == null && nowMillis >= health.nextProbeMillis ? 1 : 0;
  }

  /** Returns the limit for the tasks of one job. */
  int placementLimit(NodeName node, long job, long nowMillis) {
    return suspectedUntilMillis.containsKey(new Suspect(node, job))
        ? 0
        : placementLimit(node, nowMillis);
  }

  /** Records a placement. On an excluded host, the task becomes the probe. */
  void onTaskPlaced(NodeName node, TaskKey task, long nowMillis) {
    HostHealth health = healthByHost.get(node);
    if (health != null && health.exclusionReason != null) {
      health.probeTask = task;
      health.probeStartMillis = nowMillis;
    }
  }

  /** Records that a task has left its host. If the task was a probe, schedules the next one. */
  void onTaskLeftHost(TaskKey task, long nowMillis) {
    for (HostHealth health : healthByHost.values()) {
      if (task.equals(health.probeTask)) {
        health.probeTask = null;
        health.nextProbeMillis =
            Math.max(health.nextProbeMillis, nowMillis + settings.backoffMillis());
      }
    }
  }

  /** Records that a task is running. A probe that runs long enough readmits its host. */
  void onTaskRunning(NodeName node, TaskKey task, long runMillis, long nowMillis) {
    if (!suspectedUntilMillis.isEmpty()
        && !isImmediateFailure(runMillis)
        && suspectedUntilMillis.keySet().stream()
            .anyMatch(suspect -> suspect.job() == task.job())) {
      recordJobWorks(node, task, nowMillis);
    }
    HostHealth health = healthByHost.get(node);
    if (health != null
        && task.equals(health.probeTask)
        && nowMillis - health.probeStartMillis > settings.immediateFailureMillis()) {
      recordSuccess(node, task, nowMillis);
    }
  }

  /** True if the set of hosts that accept no tasks has changed since the last call. */
  boolean haveBlockedHostsChanged(long nowMillis) {
    Set<NodeName> blockedHosts = blockedHosts(nowMillis).keySet();
    suspectedUntilMillis.values().removeIf(untilMillis -> untilMillis <= nowMillis);
    suspectedUntilMillis
        .keySet()
        .removeIf(suspect -> !awaitsVerdict(suspect.node(), suspect.job()));
    boolean changed =
        !blockedHosts.equals(lastBlockedHosts)
            || !lastSuspects.equals(suspectedUntilMillis.keySet());
    lastSuspects = Set.copyOf(suspectedUntilMillis.keySet());
    lastBlockedHosts = Set.copyOf(blockedHosts);
    return changed;
  }

  /** True if a host has been excluded or readmitted since the last call. */
  boolean haveExcludedHostsChanged() {
    Set<NodeName> excludedHosts = excludedHosts().keySet();
    boolean changed = !excludedHosts.equals(lastExcludedHosts);
    lastExcludedHosts = Set.copyOf(excludedHosts);
    return changed;
  }

  /** Returns the excluded hosts that are not due for a probe, with the reasons. */
  public Map<NodeName, String> blockedHosts(long nowMillis) {
    Map<NodeName, String> result = new TreeMap<>();
    excludedHosts()
        .forEach((node, reason) -> {
          if (placementLimit(node, nowMillis) == 0) {
            result.put(node, reason);
          }
        });
    return result;
  }

  /** Returns the hosts that accept no tasks of one job, with the reasons. */
  Map<NodeName, String> blockedHosts(long job, long nowMillis) {
    Map<NodeName, String> result = blockedHosts(nowMillis);
    for (Suspect suspect : suspectedUntilMillis.keySet()) {
      if (suspect.job() == job) {
        result.put(suspect.node(), "this job's last tasks failed immediately on this node");
      }
    }
    return result;
  }

  /** Returns all excluded hosts, including those due for a probe, with the reasons. */
  public Map<NodeName, String> excludedHosts() {
    Map<NodeName, String> result = new TreeMap<>();
    healthByHost.forEach((node, health) -> {
      if (health.exclusionReason != null) {
        result.put(node, health.exclusionReason);
      }
    });
    result.putAll(foreignHosts);
    return result;
  }
}
