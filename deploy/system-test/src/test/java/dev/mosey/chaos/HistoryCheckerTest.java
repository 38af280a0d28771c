package dev.mosey.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.chaos.HistoryChecker.CheckResult;
import dev.mosey.chaos.HistoryChecker.Guarantee;
import dev.mosey.chaos.HistoryChecker.Recovery;
import dev.mosey.chaos.HistoryChecker.ReportedOutcome;
import dev.mosey.chaos.HistoryChecker.SubmittedTask;
import dev.mosey.chaos.WitnessLog.Event;
import dev.mosey.chaos.WitnessLog.Kind;
import dev.mosey.chaos.WitnessLog.Line;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class HistoryCheckerTest {
  private static final String ID = "alpha.1";
  private static final SubmittedTask TASK =
      new SubmittedTask(ID, Kind.RESTART, 2, Double.NaN, 0, null);
  private static final ReportedOutcome DONE = doneInAttempt(1);

  private final List<Line> lines = new ArrayList<>();
  private final Set<String> killedIds = new HashSet<>();
  private final List<ReadinessMonitor.Outage> outages = new ArrayList<>();
  private double clock;

  private static ReportedOutcome doneInAttempt(int incarnation) {
    return new ReportedOutcome(
        "done", 0, List.of("1 of 2 by " + incarnation, "2 of 2 by " + incarnation));
  }

  /**
   * Appends events of one attempt to the witness log. Each call counts steps from the beginning.
   */
  private HistoryCheckerTest logEvents(int incarnation, Event... events) {
    int step = 0;
    for (Event event : events) {
      step += event == Event.STEP ? 1 : 0;
      lines.add(new Line(++clock, event, ID, incarnation, "beta", step));
    }
    return this;
  }

  private HistoryCheckerTest logFullRun(int incarnation) {
    return logEvents(incarnation, Event.START, Event.STEP, Event.STEP, Event.END);
  }

  private HistoryChecker.RunHistory history(
      SubmittedTask task, Map<String, ReportedOutcome> outcomes) {
    return new HistoryChecker.RunHistory(List.of(task), outcomes, lines, killedIds, outages, 5);
  }

  private List<Guarantee> violations(SubmittedTask task, ReportedOutcome outcome) {
    Map<String, ReportedOutcome> outcomes = outcome == null ? Map.of() : Map.of(ID, outcome);
    return HistoryChecker.check(history(task, outcomes)).violations().stream()
        .map(HistoryChecker.Violation::guarantee)
        .distinct()
        .toList();
  }

  @Test
  void singleCompletedRunHasNoViolations() {
    assertThat(logFullRun(1).violations(TASK, DONE)).isEmpty();
  }

  @Test
  void acceptsRestartAfterHostLossAndMeasuresRecovery() {
    logEvents(1, Event.START, Event.STEP);
    clock += 4;
    logFullRun(2);
    CheckResult checkResult = HistoryChecker.check(history(TASK, Map.of(ID, doneInAttempt(2))));
    assertThat(checkResult.violations()).isEmpty();
    Recovery withHomeUp = new Recovery(ID, 2, 7, true);
    assertThat(checkResult.recoveries()).containsExactly(withHomeUp);
    outages.add(new ReadinessMonitor.Outage("beta", 2, 100));
    assertThat(HistoryChecker.check(history(TASK, Map.of(ID, doneInAttempt(2)))).recoveries())
        .containsExactly(withHomeUp);
    outages.add(new ReadinessMonitor.Outage("alpha", 6.5, 8));
    assertThat(HistoryChecker.check(history(TASK, Map.of(ID, doneInAttempt(2)))).recoveries())
        .containsExactly(new Recovery(ID, 2, 7, false));
  }

  @Test
  void liveJobMayRepeatItsStartOnlyWithRestoredClock() {
    SubmittedTask liveTask = new SubmittedTask(ID, Kind.LIVE, 2, Double.NaN, 0, null);
    logEvents(1, Event.START, Event.STEP).logFullRun(1);
    assertThat(violations(liveTask, DONE)).contains(Guarantee.STALE_ATTEMPT);

    lines.clear();
    logEvents(1, Event.START, Event.STEP);
    clock -= 2;
    logFullRun(1);
    assertThat(violations(liveTask, DONE)).isEmpty();
    assertThat(violations(TASK, DONE)).contains(Guarantee.STALE_ATTEMPT);
  }

  @Test
  void voluntaryExitDoesNotCountAsRecovery() {
    logEvents(1, Event.START, Event.STEP, Event.LEFT).logFullRun(2);
    CheckResult checkResult = HistoryChecker.check(history(TASK, Map.of(ID, doneInAttempt(2))));
    assertThat(checkResult.violations()).isEmpty();
    assertThat(checkResult.recoveries()).isEmpty();
    assertThat(checkResult.migrationCount()).as("the task resumed on the same host").isZero();
  }

  @Test
  void abortedMigrationMustResumeFromCheckpointInSameAttempt() {
    logEvents(1, Event.START, Event.STEP, Event.LEFT);
    Line resumeLine = new Line(++clock, Event.START, ID, 1, "beta", 1);
    lines.add(resumeLine);
    logEvents(1, Event.STEP, Event.STEP, Event.END);
    assertThat(violations(TASK, DONE)).isEmpty();
    lines.replaceAll(
        line -> line.equals(resumeLine) ? new Line(4, Event.START, ID, 1, "beta", 0) : line);
    assertThat(violations(TASK, DONE)).containsExactly(Guarantee.STALE_CHECKPOINT);
    lines.removeIf(line -> line.event() == Event.LEFT);
    assertThat(violations(TASK, DONE)).containsExactly(Guarantee.STALE_ATTEMPT);
  }

  @Test
  void killedTaskMayFail() {
    logEvents(1, Event.START, Event.STEP);
    ReportedOutcome failed = new ReportedOutcome("failed", null, List.of("1 of 2 by 1"));
    assertThat(violations(TASK, failed)).containsExactly(Guarantee.WRONG_OUTCOME);
    killedIds.add(ID);
    assertThat(violations(TASK, failed)).isEmpty();
  }

  @Test
  void reportsUnknownOrPendingTaskAsLost() {
    assertThat(violations(TASK, null)).containsExactly(Guarantee.LOST);
    assertThat(violations(TASK, new ReportedOutcome("waiting", null, List.of())))
        .containsExactly(Guarantee.LOST);
  }

  @Test
  void detectsConcurrentAttemptsByLockAndByLogOrder() {
    logEvents(1, Event.START).logEvents(2, Event.TWICE).logFullRun(2);
    assertThat(violations(TASK, doneInAttempt(2))).containsExactly(Guarantee.DOUBLED);
    lines.clear();
    logEvents(1, Event.START).logEvents(2, Event.START).logEvents(1, Event.STEP);
    logEvents(2, Event.STEP, Event.STEP, Event.END);
    assertThat(violations(TASK, doneInAttempt(2))).containsExactly(Guarantee.DOUBLED);
  }

  @Test
  void detectsReusedAttemptNumber() {
    logEvents(2, Event.START).logFullRun(2);
    assertThat(violations(TASK, doneInAttempt(2))).containsExactly(Guarantee.STALE_ATTEMPT);
  }

  @Test
  void detectsUnfinishedTaskReportedAsDone() {
    logEvents(1, Event.START, Event.STEP, Event.STEP);
    assertThat(violations(TASK, DONE)).containsExactly(Guarantee.NOT_DONE);
  }

  @Test
  void detectsUnexplainedFailureOrCancellation() {
    logFullRun(1);
    assertThat(violations(TASK, new ReportedOutcome("failed", null, List.of())))
        .containsExactly(Guarantee.WRONG_OUTCOME);
    assertThat(violations(TASK, new ReportedOutcome("cancelled", null, List.of())))
        .containsExactly(Guarantee.WRONG_OUTCOME);
  }

  @Test
  void detectsMissingDuplicatedOrReorderedOutput() {
    logFullRun(1);
    for (List<String> output :
        List.of(
            List.of("1 of 2 by 1"),
            List.of("1 of 2 by 1", "1 of 2 by 1", "2 of 2 by 1"),
            List.of("2 of 2 by 1", "1 of 2 by 1"),
            List.of("1 of 2 by 1", "2 of 2 by 2"))) {
      assertThat(violations(TASK, new ReportedOutcome("done", 0, output)))
          .as("%s", output)
          .containsExactly(Guarantee.OUTPUT);
    }
  }

  @Test
  void detectsStaleOutputFromEarlierAttempt() {
    logEvents(1, Event.START, Event.STEP).logFullRun(2);
    ReportedOutcome mixedOutput =
        new ReportedOutcome("done", 0, List.of("1 of 2 by 1", "2 of 2 by 2"));
    assertThat(violations(TASK, mixedOutput)).containsExactly(Guarantee.OUTPUT);
  }

  @Test
  void atMostOnceTaskMayBeLostButNotRestarted() {
    SubmittedTask atMostOnceTask = new SubmittedTask(ID, Kind.ONCE, 2, Double.NaN, 0, null);
    logEvents(1, Event.START, Event.STEP);
    ReportedOutcome lost = new ReportedOutcome("lost", null, List.of("1 of 2 by 1"));
    assertThat(violations(atMostOnceTask, lost)).isEmpty();
    assertThat(violations(TASK, lost)).containsExactly(Guarantee.WRONG_OUTCOME);
    logFullRun(2);
    assertThat(violations(atMostOnceTask, doneInAttempt(2)))
        .containsExactly(Guarantee.ILLEGAL_RESTART);
  }

  @Test
  void javaProgramMayResumeSameAttemptOnlyOnSameHost() {
    SubmittedTask program = new SubmittedTask(ID, Kind.JAVA, 2, Double.NaN, 0, null);
    logEvents(1, Event.START, Event.STEP).logFullRun(1);
    assertThat(violations(program, DONE)).isEmpty();
    lines.clear();
    logEvents(1, Event.START, Event.STEP);
    lines.add(new Line(++clock, Event.START, ID, 1, "gamma", 1));
    logEvents(1, Event.STEP, Event.STEP, Event.END);
    assertThat(violations(program, DONE)).containsExactly(Guarantee.STALE_ATTEMPT);
  }

  @Test
  void failingTaskMayFailOnlyAfterAllRetries() {
    SubmittedTask failingTask = new SubmittedTask(ID, Kind.FAILING, 2, Double.NaN, 0, null);
    ReportedOutcome failed = new ReportedOutcome("failed", WitnessLog.FAILURE_STATUS, List.of());
    logEvents(1, Event.START, Event.STEP, Event.STEP, Event.FAILED);
    assertThat(violations(failingTask, failed)).containsExactly(Guarantee.WRONG_OUTCOME);
    logEvents(2, Event.START, Event.STEP, Event.STEP, Event.FAILED);
    assertThat(violations(failingTask, failed)).isEmpty();
    assertThat(violations(failingTask, new ReportedOutcome("failed", 1, List.of())))
        .as("unexpected exit code")
        .containsExactly(Guarantee.WRONG_OUTCOME);
    assertThat(violations(failingTask, doneInAttempt(2))).contains(Guarantee.NOT_DONE);
    assertThat(HistoryChecker.check(history(failingTask, Map.of(ID, failed))).recoveries())
        .as("no host was lost")
        .isEmpty();
  }

  @Test
  void detectsStartBeforeAllDependenciesSucceeded() {
    SubmittedTask dependentTask = new SubmittedTask(ID, Kind.RESTART, 2, Double.NaN, 0, "beta.7");
    lines.add(new Line(0.5, Event.END, "beta.7.1", 1, "beta", 2));
    logFullRun(1);
    ReportedOutcome dependencyOutcome = new ReportedOutcome("done", 0, List.of());
    Map<String, ReportedOutcome> outcomes =
        Map.of(ID, DONE, "beta.7.1", dependencyOutcome, "beta.7.2", dependencyOutcome);
    assertThat(HistoryChecker.check(history(dependentTask, outcomes)).violations()).isEmpty();
    lines.add(new Line(1.5, Event.END, "beta.7.2", 1, "beta", 2));
    assertThat(HistoryChecker.check(history(dependentTask, outcomes)).violations())
        .extracting(HistoryChecker.Violation::guarantee)
        .containsExactly(Guarantee.TOO_EARLY);
  }

  @Test
  void taskWithFailedDependencyMustBeCancelledWithoutStarting() {
    SubmittedTask dependentTask = new SubmittedTask(ID, Kind.RESTART, 2, Double.NaN, 0, "beta.7");
    ReportedOutcome cancelled = new ReportedOutcome("cancelled", null, List.of());
    lines.add(new Line(0.5, Event.END, "beta.7", 1, "beta", 2));
    Map<String, ReportedOutcome> failedDependency =
        Map.of(ID, cancelled, "beta.7", new ReportedOutcome("failed", 3, List.of()));
    assertThat(HistoryChecker.check(history(dependentTask, failedDependency)).violations())
        .isEmpty();
    assertThat(
            HistoryChecker.check(history(dependentTask, Map.of(ID, cancelled, "beta.7", DONE)))
                .violations())
        .as("cancelled although the dependency succeeded")
        .extracting(HistoryChecker.Violation::guarantee)
        .containsExactly(Guarantee.WRONG_OUTCOME);
    logEvents(1, Event.START);
    assertThat(HistoryChecker.check(history(dependentTask, failedDependency)).violations())
        .extracting(HistoryChecker.Violation::guarantee)
        .containsExactly(Guarantee.TOO_EARLY);
  }

  @Test
  void detectsCancelledTaskReportedAsDone() {
    logFullRun(1);
    assertThat(violations(new SubmittedTask(ID, Kind.RESTART, 2, 1.5, 1, null), DONE))
        .containsExactly(Guarantee.CANCEL);
    assertThat(violations(new SubmittedTask(ID, Kind.RESTART, 2, Double.NaN, 3, null), DONE))
        .as("never acknowledged")
        .isEmpty();
    assertThat(
            violations(
                new SubmittedTask(ID, Kind.RESTART, 2, 1.5, 1, null),
                new ReportedOutcome("cancelled", null, List.of())))
        .isEmpty();
  }

  @Test
  void detectsCancelledTaskRunningBeyondLease() {
    SubmittedTask task = new SubmittedTask(ID, Kind.RESTART, 2, 1.5, 1, null);
    ReportedOutcome cancelled = new ReportedOutcome("cancelled", null, List.of());
    logFullRun(1);
    clock = 6;
    logEvents(1, Event.STEP);
    assertThat(violations(task, cancelled)).containsExactly(Guarantee.CANCEL);
    assertThat(violations(new SubmittedTask(ID, Kind.RESTART, 2, Double.NaN, 1, null), cancelled))
        .as("never acknowledged")
        .isEmpty();
    lines.replaceAll(line -> new Line(line.seconds(), line.event(), ID, 1, "alpha", line.step()));
    assertThat(violations(task, cancelled)).as("a task on its home has no lease").isEmpty();
  }

  @Test
  void detectsCancelledTaskPlacedAgain() {
    ReportedOutcome cancelled = new ReportedOutcome("cancelled", null, List.of());
    logEvents(1, Event.START, Event.STEP).logEvents(2, Event.START);
    assertThat(violations(new SubmittedTask(ID, Kind.RESTART, 2, 1.5, 1, null), cancelled))
        .containsExactly(Guarantee.CANCEL);
    assertThat(violations(new SubmittedTask(ID, Kind.RESTART, 2, 2.5, 1, null), cancelled))
        .as("the start order may have been in flight")
        .isEmpty();
  }
}
