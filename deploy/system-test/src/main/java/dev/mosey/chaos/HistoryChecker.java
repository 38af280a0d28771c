package dev.mosey.chaos;

import dev.mosey.chaos.WitnessLog.Event;
import dev.mosey.chaos.WitnessLog.Kind;
import dev.mosey.chaos.WitnessLog.Line;
import dev.mosey.protocol.api.JobView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Checks the history of a chaos run for violated guarantees. The result depends only on the
 * acknowledged submissions, the outcomes that the cluster reports, and the tasks' own log.
 */
final class HistoryChecker {
  private final List<Violation> violations = new ArrayList<>();
  private final RunHistory history;
  private final List<Recovery> recoveries = new ArrayList<>();
  private int migrationCount;

  /** A guarantee, named after its violation. */
  enum Guarantee {
    /** Every acknowledged task reaches a final state. */
    LOST,
    /** At most one attempt of a task runs at a time. */
    DOUBLED,
    /** Attempt numbers increase. */
    STALE_ATTEMPT,
    /** After an aborted migration, a task resumes from the checkpoint that it has just written. */
    STALE_CHECKPOINT,
    /** A task reported as done has executed its last step. */
    NOT_DONE,
    /**
     * The final state is justified: a successful task is done, a failing task fails only after all
     * its retries, and a task is cancelled only on request or because its dependency did not
     * succeed.
     */
    WRONG_OUTCOME,
    /** A task starts only after all tasks of its dependency have succeeded. */
    TOO_EARLY,
    /**
     * The stored output has each step exactly once and in order, from the last attempt that ran it.
     */
    OUTPUT,
    /** A cancelled job does not complete, keep running or restart. */
    CANCEL,
    /** An at-most-once task is never restarted. */
    ILLEGAL_RESTART,
    /** Repeating a request creates only one job. */
    DUPLICATE_JOB,
    /** A daemon refuses to start from corrupt data. */
    CORRUPT_STARTUP
  }

  /**
   * One violation of a guarantee.
   *
   * @param id the task or job id
   * @param description a one-line description
   */
  record Violation(Guarantee guarantee, String id, String description) {}

  /**
   * A task whose submission was acknowledged.
   *
   * @param steps the number of steps that the task executes
   * @param cancelledAt the uptime at which its cancellation was acknowledged, or NaN
   * @param cancelRequests the number of cancel requests sent, acknowledged or not
   * @param dependency the job that the task depends on, or null
   */
  record SubmittedTask(
      String id, Kind kind, int steps, double cancelledAt, int cancelRequests, String dependency) {
    /** Returns a copy with the given cancellation time and request count. */
    SubmittedTask withCancellation(double acknowledgedAt, int requestCount) {
      return new SubmittedTask(id, kind, steps, acknowledgedAt, requestCount, dependency);
    }
  }

  /**
   * The outcome of a task as reported by the cluster.
   *
   * @param state the state name in the HTTP API
   * @param exitCode the exit code, or null
   * @param output the lines of the stored output or of the returned result file
   */
  record ReportedOutcome(String state, Integer exitCode, List<String> output) {
    boolean isFinal() {
      return JobView.State.valueOf(state.toUpperCase(Locale.ROOT)).isEnd();
    }
  }

  /**
   * The input to the checker.
   *
   * @param tasks the acknowledged tasks
   * @param outcomes the reported outcomes by task id; a missing task is unknown to the cluster
   * @param lines the witness log of all tasks, in order
   * @param killedTasks the ids of tasks whose workloads were killed, and which may therefore fail
   * @param outages the periods in which nodes were not ready
   * @param cancelLimitSeconds the seconds within which a cancelled task must stop running
   */
  record RunHistory(
      List<SubmittedTask> tasks,
      Map<String, ReportedOutcome> outcomes,
      List<Line> lines,
      Set<String> killedTasks,
      List<ReadinessMonitor.Outage> outages,
      double cancelLimitSeconds) {}

  /**
   * A restart after a lost attempt.
   *
   * @param lostAt the uptime of the lost attempt's last log line, in seconds
   * @param restartedAt the uptime at which the new attempt started
   * @param wasHomeUp true if the task's home was up for the whole interval
   */
  record Recovery(String id, double lostAt, double restartedAt, boolean wasHomeUp) {
    double seconds() {
      return restartedAt - lostAt;
    }
  }

  /**
   * The findings of the checker.
   *
   * @param migrationCount the number of times that a task checkpointed on request and resumed on
   *     another host
   */
  record CheckResult(List<Violation> violations, List<Recovery> recoveries, int migrationCount) {}

  private HistoryChecker(RunHistory history) {
    this.history = history;
  }

  static CheckResult check(RunHistory history) {
    HistoryChecker checker = new HistoryChecker(history);
    Map<String, List<Line>> linesByTask = new HashMap<>();
    history
        .lines()
        .forEach(line -> linesByTask.computeIfAbsent(line.id(), id -> new ArrayList<>()).add(line));
    Map<String, SubmittedTask> tasksById = new LinkedHashMap<>();
    history.tasks().forEach(task -> tasksById.put(task.id(), task));
    linesByTask.forEach((id, lines) ->
        checker.checkAttempts(
            id, tasksById.containsKey(id) ? tasksById.get(id).kind() : null, lines));
    for (SubmittedTask task : tasksById.values()) {
      List<Line> lines = linesByTask.getOrDefault(task.id(), List.of());
      checker.checkOutcome(task, history.outcomes().get(task.id()), lines);
      checker.checkCancellation(task, lines);
    }
    return new CheckResult(
        List.copyOf(checker.violations), List.copyOf(checker.recoveries), checker.migrationCount);
  }

  private void addViolation(Guarantee guarantee, String id, String description) {
    violations.add(new Violation(guarantee, id, description));
  }

  private void checkAttempts(String id, Kind kind, List<Line> lines) {
    Line previous = null;
    TreeMap<Integer, Double> startTimes = new TreeMap<>();
    for (Line line : lines) {
      if (line.event() == Event.TWICE) {
        addViolation(
            Guarantee.DOUBLED,
            id,
            "another attempt held the task's lock when attempt " + line.incarnation() + " started");
      } else if (line.event() == Event.START) {
        if (!startTimes.isEmpty()
            && startTimes.lastKey() >= line.incarnation()
            && !resumesInPlace(kind, previous, line)
            && !isRestoredBeforeFirstLine(kind, previous, line)) {
          addViolation(
              Guarantee.STALE_ATTEMPT,
              id,
              line.incarnation() + " started after " + startTimes.lastKey());
        }
        if (previous != null
            && previous.event() == Event.LEFT
            && previous.incarnation() == line.incarnation()
            && previous.step() > line.step()) {
          String description =
              "attempt "
                  + line.incarnation()
                  + " saved step "
                  + previous.step()
                  + " but started at step ";
          addViolation(Guarantee.STALE_CHECKPOINT, id, description + line.step());
        }
        if (!startTimes.isEmpty() && kind == Kind.ONCE) {
          addViolation(
              Guarantee.ILLEGAL_RESTART,
              id,
              line.incarnation() + " started after " + startTimes.lastKey());
        }
        if (previous != null && !previous.event().isFinal() && kind != Kind.JAVA) {
          addRecovery(id, previous.seconds(), line.seconds());
        }
        if (previous != null
            && previous.event() == Event.LEFT
            && !previous.host().equals(line.host())) {
          migrationCount++;
        }
        startTimes.put(line.incarnation(), line.seconds());
      } else if (!startTimes.isEmpty() && line.incarnation() < startTimes.lastKey()) {
        addViolation(
            Guarantee.DOUBLED,
            id,
            line.incarnation()
                + " on "
                + line.host()
                + " was still running after "
                + startTimes.lastKey()
                + " started");
      }
      previous = line;
    }
  }

  /**
   * True if the same attempt resumes on the same host after an aborted migration. Java programs do
   * not log their checkpoints.
   */
  private static boolean resumesInPlace(Kind kind, Line previous, Line start) {
    return (previous.event() == Event.LEFT || kind == Kind.JAVA)
        && previous.incarnation() == start.incarnation()
        && previous.host().equals(start.host());
  }

  /**
   * True if a live job was restored from a checkpoint that precedes its first line. It then logs
   * its original attempt again. Its clock has been set back, which no new process's clock can be.
   */
  private static boolean isRestoredBeforeFirstLine(Kind kind, Line previous, Line start) {
    return (kind == Kind.LIVE || kind == Kind.MOUNTED_LIVE)
        && previous.incarnation() == start.incarnation()
        && start.seconds() < previous.seconds();
  }

  private void addRecovery(String id, double lostAt, double restartedAt) {
    String home = homeOf(id);
    boolean wasHomeUp =
        history.outages().stream().noneMatch(outage -> outage.overlaps(home, lostAt, restartedAt));
    recoveries.add(new Recovery(id, lostAt, restartedAt, wasHomeUp));
  }

  private static String homeOf(String id) {
    return id.substring(0, id.indexOf('.'));
  }

  /**
   * Checks that a cancelled task stops. A host may learn of the cancellation late, and may even
   * start an attempt that was already assigned, but only until the lease expires. The home must not
   * start a further attempt. A task on its home node may have no lease, so it can keep running
   * while the daemon is suspended. An extended lease lasts until the host hears from the home.
   */
  private void checkCancellation(SubmittedTask task, List<Line> lines) {
    // Without an acknowledged cancellation the time is NaN, so no line matches.
    List<Line> linesAfterCancel =
        lines.stream().filter(line -> line.seconds() > task.cancelledAt()).toList();
    double deadline = task.cancelledAt() + history.cancelLimitSeconds();
    for (Line line : linesAfterCancel) {
      boolean isNewAttempt =
          line.event() == Event.START
              && line.incarnation() > linesAfterCancel.getFirst().incarnation();
      boolean hasLease = task.kind() != Kind.EXTENDING && !line.host().equals(homeOf(task.id()));
      if (isNewAttempt || hasLease && line.seconds() > deadline) {
        String description =
            line.incarnation() + (isNewAttempt ? " started on " : " was running on ");
        String prefix = "was cancelled at " + task.cancelledAt() + ", and ";
        addViolation(
            Guarantee.CANCEL,
            task.id(),
            prefix + description + line.host() + " at " + line.seconds());
        return;
      }
    }
  }

  private void checkOutcome(SubmittedTask task, ReportedOutcome outcome, List<Line> lines) {
    String id = task.id();
    if (outcome == null) {
      addViolation(Guarantee.LOST, id, "no node knows this job");
      return;
    }
    double earliestStart = succeededAt(task.dependency());
    if (!lines.isEmpty() && lines.getFirst().seconds() < earliestStart) {
      String description =
          "started at " + lines.getFirst().seconds() + ", but " + task.dependency();
      addViolation(Guarantee.TOO_EARLY, id, description + " succeeded at " + earliestStart);
    }
    boolean hasCompleted = lines.stream().anyMatch(line -> line.event() == Event.END);
    switch (outcome.state()) {
      case "done" -> {
        if (!hasCompleted || outcome.exitCode() == null || outcome.exitCode() != 0) {
          addViolation(
              Guarantee.NOT_DONE,
              id,
              "is done with exit "
                  + outcome.exitCode()
                  + "; the job logged its completion: "
                  + hasCompleted);
        }
        checkOutput(task, outcome, lines);
        if (!Double.isNaN(task.cancelledAt())) {
          addViolation(
              Guarantee.CANCEL, id, "was cancelled at " + task.cancelledAt() + " and is done");
        }
      }
      case "cancelled" -> {
        if (task.cancelRequests() == 0 && earliestStart < Double.POSITIVE_INFINITY) {
          addViolation(Guarantee.WRONG_OUTCOME, id, "is cancelled, but no client cancelled it");
        }
      }
      case "failed" -> {
        // The log may show extra failures that a lost host never reported.
        long failures = lines.stream().filter(line -> line.event() == Event.FAILED).count();
        boolean isExpected =
            task.kind() == Kind.FAILING
                && failures > WitnessLog.RETRIES
                && Objects.equals(outcome.exitCode(), WitnessLog.FAILURE_STATUS);
        if (!isExpected && !history.killedTasks().contains(id)) {
          String description = "failed, exit " + outcome.exitCode() + ", after " + failures;
          addViolation(Guarantee.WRONG_OUTCOME, id, description + " failures of its own");
        }
      }
      case "lost" -> {
        if (task.kind() != Kind.ONCE) {
          addViolation(Guarantee.WRONG_OUTCOME, id, "lost, exit " + outcome.exitCode());
        }
      }
      default -> addViolation(Guarantee.LOST, id, "is still " + outcome.state());
    }
  }

  /**
   * Returns the uptime in seconds at which the job's last task succeeded. Returns positive infinity
   * if the job did not succeed, and negative infinity if the job is null.
   */
  private double succeededAt(String job) {
    if (job == null) {
      return Double.NEGATIVE_INFINITY;
    }
    Predicate<String> belongsToJob = id -> id.equals(job) || id.startsWith(job + ".");
    boolean hasSucceeded =
        history.outcomes().entrySet().stream()
            .filter(entry -> belongsToJob.test(entry.getKey()))
            .allMatch(entry -> entry.getValue().state().equals("done"));
    return history.lines().stream()
        .filter(line -> hasSucceeded && line.event() == Event.END && belongsToJob.test(line.id()))
        .mapToDouble(Line::seconds)
        .max()
        .orElse(Double.POSITIVE_INFINITY);
  }

  /** Checks that each step appears once and in order, written by the last attempt that ran it. */
  private void checkOutput(SubmittedTask task, ReportedOutcome outcome, List<Line> lines) {
    Map<Integer, Integer> attemptByStep = new HashMap<>();
    for (Line line : lines) {
      if (line.event() == Event.STEP) {
        attemptByStep.put(line.step(), line.incarnation());
      }
    }
    List<String> expected = new ArrayList<>();
    for (int step = 1; step <= task.steps(); step++) {
      expected.add(step + " of " + task.steps() + " by " + attemptByStep.get(step));
    }
    if (!outcome.output().equals(expected)) {
      addViolation(
          Guarantee.OUTPUT,
          task.id(),
          "the stored output is " + outcome.output() + ", not " + expected);
    }
  }
}
