package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DependencyTest {
  private final HomeMachineFixture home = new HomeMachineFixture();

  private static After after(After.Kind kind, long job) {
    return new After(kind, new JobId(HOME, job));
  }

  private Job job(long jobNumber) {
    return home.machine().books().job(jobNumber);
  }

  private void runToExit(long job, int exitCode) {
    home.place(job, BETA, 0);
    home.report(BETA, HomeMachineFixture.guest(job, 1, exited(exitCode)));
  }

  @Test
  void startsOnlyAfterDependencySucceeds() {
    long first = home.submit(JobFixtures.job().spec());
    long second = home.submit(JobFixtures.job().after(after(After.Kind.OK, first)).spec());
    assertThat(home.place(second, BETA, 0)).isEqualTo(new BooksReply.Placed(List.of()));
    assertThat(home.machine().view().pendingReason(job(second), 0, Map.of(), home.now()))
        .extracting(PendingReason::reason)
        .isEqualTo(PendingReasons.dependency(after(After.Kind.OK, first)));
    runToExit(first, 0);
    assertThat(job(second).ready().contains(0)).isTrue();
  }

  @Test
  void failedDependencyCancelsDependentsTransitively() {
    long first = home.submit(JobFixtures.job().spec());
    long second = home.submit(JobFixtures.job().after(after(After.Kind.OK, first)).spec());
    long third = home.submit(JobFixtures.job().after(after(After.Kind.OK, second)).spec());
    long afterAnyJob = home.submit(JobFixtures.job().after(after(After.Kind.ANY, first)).spec());
    runToExit(first, 1);
    for (long jobNumber : new long[] {second, third}) {
      assertThat(job(jobNumber).exitOf(0).outcome()).isEqualTo(Outcome.CANCELLED);
    }
    assertThat(job(third).exitOf(0).exit().why())
        .isEqualTo("it waited for alpha." + second + ", which did not succeed");
    assertThat(job(afterAnyJob).ready().contains(0)).isTrue();
  }

  @Test
  void terminatedDependencyCancelsDependentsDespiteZeroStatus() {
    long first = home.submit(JobFixtures.job().spec());
    long second = home.submit(JobFixtures.job().after(after(After.Kind.OK, first)).spec());
    home.place(first, BETA, 0);
    Exit zeroExitAtTimeLimit = Exit.code(0).because("time limit");
    home.report(
        BETA,
        HomeMachineFixture.guest(
            first, 1, new GuestState.Ended(zeroExitAtTimeLimit, OutputEnds.NONE, 1, 2)));
    assertThat(job(first).exitOf(0).outcome()).isEqualTo(Outcome.FAILED);
    assertThat(job(first).exitOf(0).exit()).isEqualTo(Exit.signal(15).because("time limit"));
    assertThat(job(second).exitOf(0).outcome()).isEqualTo(Outcome.CANCELLED);
    assertThat(job(second).exitOf(0).exit().why())
        .isEqualTo("it waited for alpha." + first + ", which did not succeed (time limit)");
  }

  @Test
  void arrayTaskWaitsForCorrespondingTask() {
    long first = home.submit(JobFixtures.job().array("1-3").spec());
    long second =
        home.submit(JobFixtures.job().array("2-4").after(after(After.Kind.EACH, first)).spec());
    assertThat(job(second).exitOf(2).outcome())
        .as("array task 4 has no corresponding task")
        .isEqualTo(Outcome.CANCELLED);
    home.run(new BooksCommand.Place(List.of(new Assignment(first, List.of(new Run(0, 2)), BETA))));
    home.report(
        BETA,
        Report.Guest.of(new ProcessId(HOME, first, 2), 1, exited(0)),
        Report.Guest.of(new ProcessId(HOME, first, 3), 1, exited(1)));
    assertThat(job(second).ready().ranges()).containsExactly(Run.of(0));
    assertThat(job(second).exitOf(1).outcome()).isEqualTo(Outcome.CANCELLED);
  }

  @Test
  void resolvesRemoteDependencyThroughOtherHome() {
    JobId remoteJob = new JobId(NodeName.of("delta"), 9);
    long job = home.submit(JobFixtures.job().after(new After(After.Kind.OK, remoteJob)).spec());
    assertThat(home.effects()).contains(new HomeEffect.AskDependency(remoteJob));
    home.run(new BooksCommand.DependencyEnded(remoteJob, null, List.of(Run.of(0)), List.of()));
    assertThat(job(job).ready().contains(0)).isTrue();
  }

  @Test
  void cancelsJobWithUnknownRemoteDependency() {
    JobId remoteJob = new JobId(NodeName.of("delta"), 9);
    long job = home.submit(JobFixtures.job().after(new After(After.Kind.OK, remoteJob)).spec());
    home.run(new BooksCommand.DependencyEnded(remoteJob, null, List.of(), List.of()));
    assertThat(job(job).exitOf(0).exit().why()).contains("no longer known");
  }

  @Test
  void queriesRemoteDependencyAgainAfterRestart() {
    JobId remoteJob = new JobId(NodeName.of("delta"), 9);
    home.submit(JobFixtures.job().after(new After(After.Kind.OK, remoteJob)).spec());
    home.restart();
    assertThat(home.effects()).contains(new HomeEffect.AskDependency(remoteJob));
  }

  @Test
  void rejectsDependencyOnMissingJob() {
    assertThat(
            home.run(
                new BooksCommand.Submit(
                    null, JobFixtures.job().after(after(After.Kind.OK, 5)).spec(), false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refusal -> assertThat(refusal.message()).contains("alpha.5"));
  }

  private long submitAfter(After.Kind kind, String id) {
    return home.submit(JobFixtures.job().after(After.parse(kind, id)).spec());
  }

  private void report(String id, GuestState state) {
    home.report(BETA, Report.Guest.of(ProcessId.parse(id), 1, state));
  }

  private boolean isReady(long job) {
    return !job(job).ready().isEmpty();
  }

  @Test
  void afterNotOkWaitsForWholeArrayAndNeedsOneFailure() {
    home.place(home.submit(JobFixtures.job().array("1-2").spec()), BETA, 0, 1);
    long cleanup = submitAfter(After.Kind.NOT_OK, "alpha.1");
    long afterFirst = submitAfter(After.Kind.NOT_OK, "alpha.1.1");
    long afterSecond = submitAfter(After.Kind.NOT_OK, "alpha.1.2");
    report("alpha.1.1", exited(1));
    assertThat(List.of(cleanup, afterFirst, afterSecond))
        .map(this::isReady)
        .containsExactly(false, true, false);
    report("alpha.1.2", exited(0));
    assertThat(isReady(cleanup)).isTrue();
    assertThat(job(afterSecond).exitOf(0).exit().reason())
        .isEqualTo(ExitReasons.dependencySucceeded(ProcessId.parse("alpha.1.2")));
  }

  @Test
  void failedTaskCancelsOnlyItsDependentsAndIsNamed() {
    home.place(home.submit(JobFixtures.job().array("5-7").spec()), BETA, 0, 1);
    long afterAll = submitAfter(After.Kind.OK, "alpha.1");
    long afterOne = submitAfter(After.Kind.OK, "alpha.1.5");
    report("alpha.1.6", exited(1));
    report("alpha.1.5", exited(0));
    assertThat(isReady(afterOne)).isTrue();
    assertThat(job(afterAll).exitOf(0).exit().reason())
        .isEqualTo(ExitReasons.dependencyTaskFailed(ProcessId.parse("alpha.1.6"), null));
    JobSpec afterMissing = JobFixtures.job().after(After.parse(After.Kind.ANY, "alpha.1.8")).spec();
    assertThat(home.run(new BooksCommand.Submit(null, afterMissing, false)))
        .isInstanceOf(BooksReply.Refused.class);
  }

  @Test
  void afterStartNeedsEveryTaskRunningOrCancelled() {
    home.place(home.submit(JobFixtures.job().array("1-2").spec()), BETA, 0);
    long dependent = submitAfter(After.Kind.START, "alpha.1");
    report("alpha.1.1", new GuestState.Preparing());
    home.run(new BooksCommand.Cancel(1, List.of(Run.of(1)), "ann"));
    assertThat(isReady(dependent)).isFalse();
    report("alpha.1.1", HomeMachineFixture.running());
    assertThat(isReady(dependent)).isTrue();
  }

  @Test
  void followsProgressOfUnfinishedRemoteArray() {
    JobId remote = JobId.parse("delta.9");
    ArraySpec array = ArraySpec.parse("1-3");
    List<Long> jobs =
        List.of(
            submitAfter(After.Kind.OK, "delta.9.1"),
            submitAfter(After.Kind.START, "delta.9.2"),
            submitAfter(After.Kind.ANY, "delta.9"));
    home.run(new BooksCommand.DependencyEnded(remote, array, List.of(), List.of(), List.of()));
    assertThat(jobs).noneMatch(this::isReady);
    home.run(
        new BooksCommand.DependencyEnded(
            remote, array, List.of(Run.of(0)), List.of(), List.of(new Run(0, 1))));
    assertThat(jobs).map(this::isReady).containsExactly(true, true, false);
  }

  @Test
  void retriedJobDoesNotReuseOldOutcomeOfRemoteDependency() {
    JobId remote = JobId.parse("delta.9");
    long dependent = submitAfter(After.Kind.OK, "delta.9");
    home.run(new BooksCommand.DependencyEnded(remote, null, List.of(), List.of(Run.of(0))));
    home.run(new BooksCommand.Retry(dependent, null, false));
    assertThat(job(dependent).isEnded()).isFalse();
    assertThat(home.effects()).contains(new HomeEffect.AskDependency(remote));
  }

  @Test
  void storesCancelledDependentArrayAsRange() {
    long first = home.submit(JobFixtures.job().spec());
    long array =
        home.submit(JobFixtures.job().array("1-100").after(after(After.Kind.OK, first)).spec());
    runToExit(first, 1);
    assertThat(job(array).taskStates()).isEmpty();
    assertThat(job(array).exitOf(99).exit().cause()).isEqualTo(Cause.DEPENDENCY_FAILED);
  }

  @Test
  void dependentOfAnotherUserDoesNotQuoteFailure() {
    long first = home.submit(JobFixtures.job().user("ann").spec());
    long second =
        home.submit(JobFixtures.job().user("bob").after(after(After.Kind.OK, first)).spec());
    home.place(first, BETA, 0);
    Exit exit = Exit.code(125).because("cannot write /home/ann/secret");
    home.report(
        BETA,
        HomeMachineFixture.guest(first, 1, new GuestState.Ended(exit, OutputEnds.NONE, 1, 2)));
    assertThat(job(second).exitOf(0).exit().why()).doesNotContain("secret");
  }
}
