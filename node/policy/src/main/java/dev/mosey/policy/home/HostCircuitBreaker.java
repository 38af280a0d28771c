package dev.mosey.policy.home;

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
 * <p>An excluded host receives one probe task at a time, with exponential backoff, and is
 * readmitted when a task succeeds. Times are in boot-time milliseconds. The state is not durable.
 */
public final class HostCircuitBreaker {
  private static final int FAILURES_KEPT = 100;
  private static final int JOBS_KEPT = 1_000;
  private static final int DOUBLINGS_MAX = 20;

  /**
   * The settings of the circuit breaker.
   *
   * @param after the number of consecutive failures that excludes a host; 0 disables the breaker
   * @param atOnceMillis a task that runs longer than this shows that the host works, even if it
   *     then fails
   * @param memoryMillis failures and successes older than this are ignored
   * @param pauseMillis the delay before the first probe; doubles with each failed probe
   * @param pauseMaxMillis the maximum delay between probes
   */
  public record Rules(
      int after, long atOnceMillis, long memoryMillis, long pauseMillis, long pauseMaxMillis) {}

  private record Failure(TaskKey task, long atMillis, String why) {}

  /** The recent failures and probe state of one host. */
  private static final class Track {
    private final List<Failure> failures = new ArrayList<>();
    private long wentWellMillis = Long.MIN_VALUE;
    private String excluded;
    private int probes;
    private long probeAtMillis;
    private TaskKey probe;
    private long probeSinceMillis;

    private Track copy() {
      Track copy = new Track();
      copy.failures.addAll(failures);
      copy.wentWellMillis = wentWellMillis;
      copy.excluded = excluded;
      copy.probes = probes;
      copy.probeAtMillis = probeAtMillis;
      copy.probe = probe;
      copy.probeSinceMillis = probeSinceMillis;
      return copy;
    }
  }

  private final Rules rules;
  private final Map<NodeName, Track> tracks = new TreeMap<>();
  private final Map<Long, Map<NodeName, Long>> wentWell = new LinkedHashMap<>();
  private final Map<NodeName, String> strangers = new TreeMap<>();
  private Set<NodeName> toldClosed = Set.of();

  /** Creates a circuit breaker with no recorded failures. */
  public HostCircuitBreaker(Rules rules) {
    this.rules = rules;
  }

  HostCircuitBreaker copy() {
    HostCircuitBreaker copy = new HostCircuitBreaker(rules);
    tracks.forEach((node, track) -> copy.tracks.put(node, track.copy()));
    copy.strangers.putAll(strangers);
    copy.toldClosed = toldClosed;
    wentWell.forEach((job, nodes) -> copy.wentWell.put(job, new HashMap<>(nodes)));
    return copy;
  }

  /** True if a failure after this run time counts as immediate. */
  boolean isAtOnce(long ranMillis) {
    return ranMillis <= rules.atOnceMillis();
  }

  /**
   * Records that a task failed to start, or failed immediately, on a host.
   *
   * @param why a one-line description of the failure
   */
  void failed(NodeName node, TaskKey task, String why, long nowMillis) {
    if (rules.after() == 0) {
      return;
    }
    Track track = track(node);
    track.failures.removeIf(old -> old.task().equals(task));
    if (isItsOwnFault(node, task.job())) {
      return;
    }
    track.failures.add(new Failure(task, nowMillis, why));
    if (track.failures.size() > FAILURES_KEPT) {
      track.failures.removeFirst();
    }
    if (track.excluded != null && task.equals(track.probe)) {
      track.probe = null;
      pause(track, nowMillis);
    }
    judge(nowMillis);
  }

  /**
   * If the job has also failed on another host, clears its failures on all hosts and returns true.
   */
  private boolean isItsOwnFault(NodeName node, long job) {
    boolean elsewhere = false;
    for (Map.Entry<NodeName, Track> entry : tracks.entrySet()) {
      if (!entry.getKey().equals(node)) {
        elsewhere |= entry.getValue().failures.removeIf(failure -> failure.task().job() == job);
      }
    }
    if (elsewhere) {
      track(node).failures.removeIf(failure -> failure.task().job() == job);
      letInTheInnocent();
    }
    return elsewhere;
  }

  /** Clears the failures of the matching tasks, which their hosts did not cause. */
  void forgive(Predicate<TaskKey> tasks) {
    tracks.values().forEach(track -> track.failures.removeIf(old -> tasks.test(old.task())));
    letInTheInnocent();
  }

  private void letInTheInnocent() {
    for (Track track : tracks.values()) {
      if (track.excluded != null && track.failures.isEmpty()) {
        letIn(track);
      }
    }
  }

  /** Records that a task succeeded on a host, or ran long enough to show that the host works. */
  void wentWell(NodeName node, TaskKey task, long nowMillis) {
    if (rules.after() == 0) {
      return;
    }
    Track track = track(node);
    track.wentWellMillis = nowMillis;
    track.failures.clear();
    wentWell.computeIfAbsent(task.job(), job -> new HashMap<>()).put(node, nowMillis);
    if (wentWell.size() > JOBS_KEPT) {
      Iterator<Long> oldest = wentWell.keySet().iterator();
      oldest.next();
      oldest.remove();
    }
    if (track.excluded != null) {
      letIn(track);
    }
    judge(nowMillis);
  }

  /** Clears a host's failures and readmits it at the operator's request. */
  void trust(NodeName node) {
    Track track = tracks.get(node);
    if (track != null) {
      track.failures.clear();
      if (track.excluded != null) {
        letIn(track);
      }
    }
  }

  private Track track(NodeName node) {
    return tracks.computeIfAbsent(node, name -> new Track());
  }

  private void letIn(Track track) {
    track.excluded = null;
    track.probe = null;
    track.probes = 0;
  }

  private void judge(long nowMillis) {
    for (Map.Entry<NodeName, Track> entry : tracks.entrySet()) {
      Track track = entry.getValue();
      track.failures.removeIf(old -> nowMillis - old.atMillis() > rules.memoryMillis());
      int count = track.excluded == null ? count(entry.getKey(), track, nowMillis) : 0;
      if (count >= rules.after()) {
        track.excluded =
            count
                + " tasks in a row failed immediately on this node, while other nodes work; last"
                + " failure: "
                + track.failures.getLast().why();
        pause(track, nowMillis);
      }
    }
  }

  private int count(NodeName node, Track track, long nowMillis) {
    int proven = 0;
    Set<Long> others = new LinkedHashSet<>();
    for (Failure failure : track.failures) {
      if (wentWellElsewhere(node, failure.task().job(), nowMillis)) {
        proven++;
      } else {
        others.add(failure.task().job());
      }
    }
    return proven + (anythingGoesWellElsewhere(node, nowMillis) ? others.size() : 0);
  }

  private boolean wentWellElsewhere(NodeName node, long job, long nowMillis) {
    return wentWell.getOrDefault(job, Map.of()).entrySet().stream()
        .anyMatch(
            good ->
                !good.getKey().equals(node) && nowMillis - good.getValue() <= rules.memoryMillis());
  }

  private boolean anythingGoesWellElsewhere(NodeName node, long nowMillis) {
    return tracks.entrySet().stream()
        .anyMatch(
            other ->
                !other.getKey().equals(node)
                    && other.getValue().excluded == null
                    && other.getValue().wentWellMillis >= nowMillis - rules.memoryMillis());
  }

  private void pause(Track track, long nowMillis) {
    long pause = rules.pauseMillis() << Math.min(track.probes, DOUBLINGS_MAX);
    track.probes++;
    track.probeAtMillis = nowMillis + Math.min(pause, rules.pauseMaxMillis());
  }

  /**
   * Records whether a host is bound to different job records with this home's name.
   *
   * @param home the home's name, or null if the host accepts this home's orders
   */
  void obeysOthers(NodeName node, NodeName home) {
    if (home == null) {
      strangers.remove(node);
    } else {
      strangers.put(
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
  int room(NodeName node, long nowMillis) {
    if (strangers.containsKey(node)) {
      return 0;
    }
    Track track = tracks.get(node);
    if (track == null || track.excluded == null) {
      return Integer.MAX_VALUE;
    }
    return track.probe == null && nowMillis >= track.probeAtMillis ? 1 : 0;
  }

  /** Records a placement. On an excluded host, the task becomes the probe. */
  void placed(NodeName node, TaskKey task, long nowMillis) {
    Track track = tracks.get(node);
    if (track != null && track.excluded != null) {
      track.probe = task;
      track.probeSinceMillis = nowMillis;
    }
  }

  /** Records that a task has left its host. If the task was a probe, schedules the next one. */
  void left(TaskKey task, long nowMillis) {
    for (Track track : tracks.values()) {
      if (task.equals(track.probe)) {
        track.probe = null;
        track.probeAtMillis = Math.max(track.probeAtMillis, nowMillis + rules.pauseMillis());
      }
    }
  }

  /** Records that a task is running. A probe that runs long enough readmits its host. */
  void runs(NodeName node, TaskKey task, long nowMillis) {
    Track track = tracks.get(node);
    if (track != null
        && task.equals(track.probe)
        && nowMillis - track.probeSinceMillis > rules.atOnceMillis()) {
      wentWell(node, task, nowMillis);
    }
  }

  /** True if the set of hosts that accept no tasks has changed since the last call. */
  boolean hasChanged(long nowMillis) {
    Set<NodeName> now = closed(nowMillis).keySet();
    boolean changed = !now.equals(toldClosed);
    toldClosed = Set.copyOf(now);
    return changed;
  }

  /** Returns the excluded hosts that are not due for a probe, with the reasons. */
  public Map<NodeName, String> closed(long nowMillis) {
    Map<NodeName, String> result = new TreeMap<>();
    excluded()
        .forEach(
            (node, why) -> {
              if (room(node, nowMillis) == 0) {
                result.put(node, why);
              }
            });
    return result;
  }

  /** Returns all excluded hosts, including those due for a probe, with the reasons. */
  public Map<NodeName, String> excluded() {
    Map<NodeName, String> result = new TreeMap<>();
    tracks.forEach(
        (node, track) -> {
          if (track.excluded != null) {
            result.put(node, track.excluded);
          }
        });
    result.putAll(strangers);
    return result;
  }
}
