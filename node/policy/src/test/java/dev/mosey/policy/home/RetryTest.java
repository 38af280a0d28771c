package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** A failed task is retried after a backoff, preferably on another node. */
class RetryTest {
  private static final BooksLimits.Retry RULES = BooksLimits.DEFAULTS.retry();

  private final HomeMachineFixture home = new HomeMachineFixture();

  private QueueHead head() {
    List<QueueHead> heads = home.machine().view().heads(1, Map.of(), home.now());
    return heads.isEmpty() ? null : heads.getFirst();
  }

  private void failOn(HostId host, long jobNumber) {
    home.place(jobNumber, host, 0);
    TaskState task = home.task(jobNumber, 0);
    assertThat(task.isPlaced()).isTrue();
    home.report(host, guest(jobNumber, task.incarnation(), exited(3)));
  }

  private PendingReason pendingReason(long jobNumber) {
    Job job = home.machine().books().job(jobNumber);
    return home.machine().view().pendingReason(job, 0, Map.of(), home.now());
  }

  @Test
  void backsOffBeforeRetryAndReportsReason() {
    long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
    failOn(BETA, jobNumber);
    assertThat(head()).isNull();
    PendingReason pendingReason = pendingReason(jobNumber);
    assertThat(pendingReason.reason())
        .isEqualTo(
            PendingReasons.retryDelay(
                InterruptionReasons.failed(BETA.node(), Exit.code(3)).text(),
                home.now().epochMillis() + RULES.backoffMillis()));
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0).isPlaced()).isFalse();
    home.advance(RULES.backoffMillis());
    home.run(new BooksCommand.Tick());
    assertThat(home.effects()).contains(new HomeEffect.QueueChanged());
    assertThat(head().id().number()).isEqualTo(jobNumber);
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0).isPlaced()).isTrue();
  }

  @Test
  void reportsRetryTimeWhenAllNodesRefuseRestore() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(
        BETA, guest(jobNumber, 1, HomeMachineFixture.leftHost(JobFixtures.image(7, BETA.node()))));
    long refusedAtMillis = home.now().epochMillis();
    for (HostId host : List.of(BETA, GAMMA)) {
      home.place(jobNumber, host, 0);
      GuestState refusal = new GuestState.Refused(RefusalCode.NO_DIRECTORY, "it is not there");
      home.report(host, guest(jobNumber, home.task(jobNumber, 0).incarnation(), refusal));
    }
    assertThat(head().excludedNodes()).containsExactlyInAnyOrder(BETA.node(), GAMMA.node());
    assertThat(pendingReason(jobNumber).refusals())
        .containsEntry(BETA.node(), new Reason(Cause.NO_DIRECTORY, "it is not there"));
    assertThat(pendingReason(jobNumber).retryAtMillis())
        .isEqualTo(refusedAtMillis + RULES.avoidNodeMillis());
    home.advance(RULES.avoidNodeMillis());
    assertThat(head().excludedNodes()).isEmpty();
    assertThat(pendingReason(jobNumber).retryAtMillis()).isZero();
  }

  @Test
  void avoidsNodeWithoutAccountForAllJobsOfUser() {
    long first = home.submit(JobFixtures.job().spec());
    long second = home.submit(JobFixtures.job().spec());
    home.place(first, BETA, 0);
    GuestState refusal = new GuestState.Refused(RefusalCode.NO_USER, "it has no user ann");
    home.report(BETA, guest(first, 1, refusal));
    assertThat(pendingReason(second).refusals())
        .containsEntry(BETA.node(), new Reason(Cause.NO_USER, "it has no user ann"));
    assertThat(head().excludedNodes()).containsExactly(BETA.node());
    home.run(new BooksCommand.Cancel(first, null, "ann"));
    assertThat(head().id().number()).isEqualTo(second);
    assertThat(head().excludedNodes()).containsExactly(BETA.node());
    home.advance(BooksLimits.DEFAULTS.refusalMillis());
    assertThat(head().excludedNodes()).as("the account may have been created since").isEmpty();
  }

  @Test
  void eachFailureDoublesBackoffUpToLimit() {
    long jobNumber = home.submit(JobFixtures.job().retries(20).spec());
    long backoffMillis = RULES.backoffMillis();
    for (int i = 0; i < 20; i++) {
      failOn(BETA, jobNumber);
      assertThat(home.task(jobNumber, 0).notBeforeMillis())
          .isEqualTo(home.now().epochMillis() + backoffMillis);
      home.advance(backoffMillis - 1);
      assertThat(head()).as("failure %d", i).isNull();
      home.advance(1);
      assertThat(head()).isNotNull();
      backoffMillis = Math.min(2 * backoffMillis, RULES.backoffMaxMillis());
    }
    assertThat(backoffMillis).isEqualTo(RULES.backoffMaxMillis());
  }

  @Test
  void backoffSurvivesHomeRestart() {
    long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
    failOn(BETA, jobNumber);
    home.restart();
    assertThat(head()).isNull();
    home.advance(RULES.backoffMillis());
    assertThat(head()).isNotNull();
    assertThat(head().failedNodes()).containsExactly(BETA.node());
  }

  @Test
  void temporarilyAvoidsNodesWhereTaskFailed() {
    long jobNumber = home.submit(JobFixtures.job().retries(3).spec());
    failOn(BETA, jobNumber);
    home.advance(RULES.backoffMillis());
    assertThat(head().failedNodes()).containsExactly(BETA.node());
    assertThat(pendingReason(jobNumber).refusals())
        .containsEntry(BETA.node(), NodeReasons.TASK_FAILED_THERE);
    failOn(GAMMA, jobNumber);
    home.advance(2 * RULES.backoffMillis());
    assertThat(head().failedNodes()).containsExactlyInAnyOrder(BETA.node(), GAMMA.node());
    home.advance(RULES.avoidNodeMillis());
    assertThat(head().failedNodes()).as("any node is acceptable after the timeout").isEmpty();
    home.run(new BooksCommand.Tick());
    assertThat(home.effects())
        .as("the scheduler is notified")
        .contains(new HomeEffect.QueueChanged());
  }

  @Test
  void backoffAppliesOnlyToFailedArrayTask() {
    long jobNumber = home.submit(JobFixtures.job().array("0-3").retries(1).spec());
    home.place(jobNumber, BETA, 1);
    ProcessId processId = new ProcessId(HOME, jobNumber, 1);
    home.report(BETA, Report.Guest.of(processId, 1, exited(3)));
    List<Run> otherTasks = List.of(Run.of(0), new Run(2, 3));
    assertThat(head().tasks()).isEqualTo(otherTasks);
    assertThat(head().failedNodes()).isEmpty();
    home.advance(RULES.backoffMillis());
    List<QueueHead> heads = home.machine().view().heads(5, Map.of(), home.now());
    assertThat(heads).extracting(QueueHead::tasks).containsExactly(List.of(Run.of(1)), otherTasks);
    assertThat(heads).extracting(QueueHead::count).containsExactly(1, 3);
    assertThat(heads)
        .as("the other tasks avoid no node")
        .extracting(QueueHead::failedNodes)
        .containsExactly(Set.of(BETA.node()), Set.of());
  }

  @Test
  void hostLossCausesNoBackoff() {
    long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, HomeMachineFixture.running()));
    home.advance(2 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    assertThat(head().failedNodes()).isEmpty();
  }

  @Test
  void countsFailureReportedAfterLeaseExpiry() {
    long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, HomeMachineFixture.running()));
    home.advance(2 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    home.report(BETA, guest(jobNumber, 1, exited(3)));
    assertThat(home.machine().books().job(jobNumber).isEnded()).isFalse();
    assertThat(home.task(jobNumber, 0).cause()).isEqualTo(Cause.FAILED);
    home.advance(RULES.backoffMillis());
    assertThat(head().failedNodes()).containsExactly(BETA.node());
    failOn(GAMMA, jobNumber);
    assertThat(home.machine().books().job(jobNumber).exitOf(0).outcome()).isEqualTo(Outcome.FAILED);
  }

  private void oomKillOn(HostId host, long jobNumber) {
    exitOn(host, jobNumber, Exit.signal(9).because(Exit.OUT_OF_MEMORY));
  }

  private void exitOn(HostId host, long jobNumber, Exit exit) {
    home.advance(RULES.backoffMillis());
    home.place(jobNumber, host, 0);
    int incarnation = home.task(jobNumber, 0).incarnation();
    home.report(
        host, guest(jobNumber, incarnation, new GuestState.Ended(exit, OutputEnds.NONE, 1, 2)));
  }

  @Test
  void retriesOomKillOnceFromCheckpointOnAnotherNode() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    Image image = JobFixtures.image(1, HOME);
    home.run(new BooksCommand.ImageStored(HomeMachineFixture.id(jobNumber), 1, image));
    oomKillOn(BETA, jobNumber);
    assertThat(home.task(jobNumber, 0).cause()).isEqualTo(Cause.OUT_OF_MEMORY);
    assertThat(home.task(jobNumber, 0).image()).isEqualTo(image);
    home.advance(RULES.backoffMillis());
    assertThat(head().failedNodes()).containsExactly(BETA.node());
    oomKillOn(GAMMA, jobNumber);
    RecordedExit recordedExit = home.machine().books().job(jobNumber).exitOf(0);
    assertThat(recordedExit.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(recordedExit.exit().why()).isEqualTo("out of memory");
  }

  @Test
  void retriesExitDuringCheckpointUpToLimit() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    Image image = JobFixtures.image(1, HOME);
    home.run(new BooksCommand.ImageStored(HomeMachineFixture.id(jobNumber), 1, image));
    exitOn(BETA, jobNumber, Exit.code(0).because(Exit.NOT_SAVED));
    assertThat(pendingReason(jobNumber).reason().text()).contains(Exit.NOT_SAVED_DESCRIPTION);
    assertThat(home.task(jobNumber, 0).image()).isEqualTo(image);
    for (int i = 0; i < ReportReconciler.CHECKPOINT_RETRIES_MAX; i++) {
      home.advance(RULES.backoffMaxMillis() + RULES.avoidNodeMillis());
      assertThat(head()).isNotNull();
      exitOn(GAMMA, jobNumber, Exit.code(0).because(Exit.NOT_SAVED));
    }
    assertThat(home.machine().books().job(jobNumber).exitOf(0).outcome()).isEqualTo(Outcome.FAILED);
  }

  @Test
  void doesNotRetryAtMostOnceJobAfterOomKill() {
    long jobNumber = home.submit(JobFixtures.job().nodeLoss(NodeLoss.FAIL).spec());
    oomKillOn(BETA, jobNumber);
    assertThat(home.machine().books().job(jobNumber).isEnded()).isTrue();
  }

  @Test
  void runNowSkipsBackoff() {
    long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
    failOn(BETA, jobNumber);
    home.run(new BooksCommand.RunNow(jobNumber));
    assertThat(head().runsNow()).isTrue();
  }

  @Test
  void rejectsRetryOfAttachedJob() {
    long jobNumber = home.submit(JobFixtures.job().attached().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, exited(3)));
    BooksReply reply = home.run(new BooksCommand.Retry(jobNumber, null, false));
    assertThat(reply)
        .isInstanceOfSatisfying(
            BooksReply.Refused.class,
            refusal -> assertThat(refusal.hint()).isEqualTo("run the mosrun command again"));
    assertThat(home.machine().books().job(jobNumber).isEnded()).isTrue();
  }
}
