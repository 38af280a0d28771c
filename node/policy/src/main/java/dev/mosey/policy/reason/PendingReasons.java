package dev.mosey.policy.reason;

import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Reason;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Reasons why a task has not started. */
public final class PendingReasons {
  public static final Reason HELD = new Reason(Cause.HELD, "held until released");

  public static final Reason FROZEN = new Reason(Cause.FROZEN, "frozen manually");

  public static final Reason MAY_HAVE_RUN =
      new Reason(
          Cause.FROM_BACKUP, "restored from a backup and may have run since; it may run only once");

  public static final Reason MAY_STILL_RUN =
      new Reason(Cause.FROM_BACKUP, "restored from a backup and may still be running on a host");

  private PendingReasons() {}

  /** These hosts died, in this order, while the task ran on them. */
  public static Reason hostsDied(List<NodeName> hosts) {
    String count = hosts.size() == 1 ? "1 node" : hosts.size() + " nodes";
    String names = hosts.stream().map(NodeName::value).collect(Collectors.joining(", "));
    return new Reason(Cause.HOSTS_DIED, count + " died while running this task: " + names);
  }

  /**
   * The task is not placed again before this time.
   *
   * @param requeueReason why the task was requeued
   */
  public static Reason retryDelay(String requeueReason, long untilMillis) {
    return new Reason(
        Cause.RETRY_DELAY,
        requeueReason + "; next attempt at " + Instant.ofEpochMilli(untilMillis));
  }

  /** The job was submitted with a begin time. */
  public static Reason beginTime(long epochMillis) {
    return new Reason(Cause.BEGIN_TIME, "scheduled for " + Instant.ofEpochMilli(epochMillis));
  }

  /** This dependency is not satisfied yet. */
  public static Reason dependency(After dependency) {
    String condition =
        switch (dependency.kind()) {
          case START -> " to start";
          case NOT_OK -> " to fail";
          case OK, ANY, EACH, UNKNOWN -> "";
        };
    return new Reason(Cause.DEPENDENCY, "waiting for " + dependency.target() + condition);
  }

  /** Another job with the same user and name goes first. */
  public static Reason singleton(JobId blocker) {
    return new Reason(
        Cause.DEPENDENCY, "waiting for " + blocker + ", which has the same name (singleton)");
  }

  /** The other homes have yet to confirm that they have no job with the same user and name. */
  public static Reason singletonUnchecked(Set<NodeName> unreachable) {
    Reason checking =
        new Reason(Cause.DEPENDENCY, "checking for jobs with the same name (singleton)");
    return unreachable.isEmpty()
        ? checking
        : checking.withRemark(
            unreachable.stream()
                .map(NodeName::value)
                .sorted()
                .collect(Collectors.joining(", ", "no response from ", "")));
  }

  /** Waiting for capacity will not help; the argument lists the obstacles on the nodes. */
  public static Reason unschedulable(String obstacles) {
    return new Reason(Cause.UNSCHEDULABLE, "no node can run it (" + obstacles + ")");
  }

  /** The array limits how many of its tasks run at once. */
  public static Reason arrayLimit(int running, int limit) {
    return new Reason(
        Cause.ARRAY_LIMIT, "array limit reached: " + running + " of " + limit + " tasks running");
  }

  /** The task would exceed a limit of its user; the argument names the limit. */
  public static Reason userLimit(String limit) {
    return new Reason(Cause.USER_LIMIT, limit);
  }

  /**
   * The task is eligible and waiting in the queue.
   *
   * @param jobsAhead the number of jobs before the task's job
   * @param refusals the nodes that have refused the task
   */
  public static Reason queued(int jobsAhead, Map<NodeName, Reason> refusals) {
    Reason position =
        new Reason(
            Cause.QUEUED,
            switch (jobsAhead) {
              case 0 -> "next in the queue";
              case 1 -> "1 job ahead in the queue";
              default -> jobsAhead + " jobs ahead in the queue";
            });
    return refusals.isEmpty()
        ? position
        : position.withRemark(
            new TreeMap<>(refusals)
                .entrySet().stream()
                    .map(refusal -> refusal.getKey() + " (" + refusal.getValue().text() + ")")
                    .collect(Collectors.joining(", ", "cannot run on ", "")));
  }

  /** A restored job waits until this node has confirmed that it runs no earlier attempt. */
  public static Reason mayStillRunOn(NodeName node) {
    return new Reason(
        Cause.RETRY_DELAY,
        "restored from a backup and may still be running on "
            + node
            + "; if that node is down, run 'mosctl forget "
            + node
            + "'");
  }
}
