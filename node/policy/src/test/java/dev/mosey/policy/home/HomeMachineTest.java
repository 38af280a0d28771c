package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.leftHost;
import static dev.mosey.policy.home.HomeMachineFixture.moveRequested;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.MoveRecord;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HomeMachineTest {
  private HomeMachineFixture home = new HomeMachineFixture();

  private Job job(long jobNumber) {
    return home.machine().books().job(jobNumber);
  }

  private State state(long jobNumber) {
    return home.machine().view().state(job(jobNumber), 0, home.now());
  }

  @Test
  void runsJobFromSubmitToCompletion() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);

    home.place(jobNumber, BETA, 0);
    assertThat(home.orders(BETA))
        .containsExactly(
            new Order.Start(id(jobNumber), 1, null, 0, HomeMachineFixture.LEASE_MILLIS, null));
    assertThat(state(jobNumber)).isEqualTo(State.STARTING);

    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.orders(BETA))
        .containsExactly(new Order.Renew(id(jobNumber), 1, HomeMachineFixture.LEASE_MILLIS));
    assertThat(state(jobNumber)).isEqualTo(State.RUNNING);

    home.report(BETA, guest(jobNumber, 1, exited(0)));
    assertThat(home.orders(BETA)).containsExactly(new Order.Drop(id(jobNumber), 1));
    assertThat(state(jobNumber)).isEqualTo(State.DONE);
    assertThat(job(jobNumber).taskStates()).isEmpty();
  }

  @Test
  void forwardsRunNowToPreparingGuest() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, new GuestState.Preparing()));
    assertThat(home.orders(BETA))
        .containsExactly(new Order.Renew(id(jobNumber), 1, HomeMachineFixture.LEASE_MILLIS));
    home.run(new BooksCommand.RunNow(jobNumber));
    home.report(BETA, guest(jobNumber, 1, new GuestState.Preparing()));
    assertThat(home.orders(BETA))
        .containsExactly(
            new Order.Start(
                id(jobNumber), 1, null, 0, HomeMachineFixture.LEASE_MILLIS, null, true));
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.orders(BETA)).as("the lease needs no renewal yet").isEmpty();
  }

  @Test
  void resendsStartWhenReportOmitsTask() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    assertThat(home.report(BETA)).isEmpty();
    assertThat(home.orders(BETA)).hasSize(1).first().isInstanceOf(Order.Start.class);
  }

  @Test
  void ignoresStaleReport() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    Report report =
        new dev.mosey.protocol.wire.Report(
            BETA, 7, null, java.util.List.of(guest(jobNumber, 1, running())));
    home.run(new BooksCommand.HostReport(report));
    assertThat(home.orders(BETA)).isNotEmpty();
    home.run(new BooksCommand.HostReport(report));
    assertThat(home.orders(BETA)).isEmpty();
  }

  @Test
  void requeuesOnlyAfterLastLeaseExpires() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.advance(HomeMachineFixture.LEASE_MILLIS + HomeMachineFixture.LEASE_MILLIS / 100 - 1);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
    home.advance(1);
    assertThat(home.runForEvents(new BooksCommand.Tick()))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Requeued.class,
            event -> assertThat(event.proof()).isEqualTo(Proof.LEASE_LAPSED));
    // Otherwise the task could be placed on beta again before the cluster detects that beta is
    // down.
    assertThat(home.effects()).contains(new HomeEffect.QueueChanged(Set.of(BETA.node())));
  }

  @Test
  void flagsHostUnreachableWhenAtMostOnceTaskIsLost() {
    long jobNumber = home.submit(JobFixtures.job().nodeLoss(NodeLoss.FAIL).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.advance(2 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    assertThat(state(jobNumber)).isEqualTo(State.LOST);
    assertThat(home.effects()).contains(new HomeEffect.QueueChanged(Set.of(BETA.node())));
  }

  @Test
  void restartedHomeMeasuresLeasesFromStartup() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.advance(1_000_000);
    home.restart();
    home.advance(HomeMachineFixture.LEASE_MILLIS + HomeMachineFixture.LEASE_MILLIS / 100 - 1);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
    home.advance(1);
    assertThat(home.runForEvents(new BooksCommand.Tick())).hasSize(1);
    assertThat(job(jobNumber).waiting().contains(0)).isTrue();
  }

  @Test
  void restartedHomeWaitsForHostReportsAfterJoining() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.restart();
    home.machine().links().setJoinedMillis(Long.MAX_VALUE);
    home.advance(10 * HomeMachineFixture.LEASE_MILLIS);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
    home.machine().links().setJoinedMillis(home.nowMillis());
    home.advance(2_999);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
    home.advance(1);
    assertThat(home.runForEvents(new BooksCommand.Tick())).hasSize(1);
  }

  @Test
  void localTasksNeedNoLease() {
    HostId localHost = new HostId(HOME, 1);
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, localHost, 0);
    assertThat(home.orders(localHost))
        .containsExactly(new Order.Start(id(jobNumber), 1, null, 0, 0, null));
    home.advance(10 * HomeMachineFixture.LEASE_MILLIS);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
  }

  @Test
  void localTasksNeedLeasesWhenHomeCanFailOver() {
    home =
        new HomeMachineFixture(
            BooksLimits.DEFAULTS, new LeaseRules(0.01, 0, true, LeaseRules.START_LEASE_MILLIS));
    HostId localHost = new HostId(HOME, 1);
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, localHost, 0);
    assertThat(home.orders(localHost))
        .containsExactly(
            new Order.Start(id(jobNumber), 1, null, 0, HomeMachineFixture.LEASE_MILLIS, null));
    home.report(localHost, guest(jobNumber, 1, running()));
    home.restart();
    home.advance(HomeMachineFixture.LEASE_MILLIS + HomeMachineFixture.LEASE_MILLIS / 100 - 1);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
    home.advance(1);
    assertThat(home.runForEvents(new BooksCommand.Tick())).hasSize(1);
    assertThat(job(jobNumber).waiting().contains(0)).isTrue();
  }

  @Test
  void requeuesTasksOfOldSessionWhenHostRestarts() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.report(new HostId(BETA.node(), 2));
    assertThat(job(jobNumber).waiting().contains(0)).isTrue();
    assertThat(home.task(jobNumber, 0).lapsed()).isFalse();
  }

  @Test
  void handedOverTaskKeepsRunningInNewSession() {
    HostId newSession = new HostId(BETA.node(), 2);
    long handedOverJob = home.submit(JobFixtures.job().spec());
    long missingJob = home.submit(JobFixtures.job().spec());
    home.place(handedOverJob, BETA, 0);
    home.place(missingJob, BETA, 0);
    home.report(BETA, guest(handedOverJob, 1, running()), guest(missingJob, 1, running()));

    home.advance(HomeMachineFixture.LEASE_MILLIS / 2);
    home.reportAfterHandover(newSession, 1, guest(handedOverJob, 1, running()));
    assertThat(home.orders(newSession))
        .containsExactly(new Order.Renew(id(handedOverJob), 1, HomeMachineFixture.LEASE_MILLIS));
    assertThat(state(handedOverJob)).isEqualTo(State.RUNNING);
    assertThat(job(missingJob).waiting().contains(0)).isTrue();

    home.report(newSession, guest(handedOverJob, 1, exited(0)));
    assertThat(state(handedOverJob)).isEqualTo(State.DONE);
  }

  @Test
  void acceptsSpooledExitFromNewSession() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(new HostId(BETA.node(), 2), guest(jobNumber, 1, exited(0)));
    assertThat(state(jobNumber)).isEqualTo(State.DONE);
  }

  @Test
  void marksAtMostOnceTaskLostWhenHostRestarts() {
    long jobNumber = home.submit(JobFixtures.job().nodeLoss(NodeLoss.FAIL).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.report(new HostId(BETA.node(), 2)))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Ended.class,
            event ->
                assertThat(event.exit().why()).as("the reason shown to the user").contains("beta"));
    assertThat(state(jobNumber)).isEqualTo(State.LOST);
  }

  @Test
  void acceptsLateExitWhileRequeuedTaskIsPending() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.advance(3 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    home.report(BETA, guest(jobNumber, 1, exited(0)));
    assertThat(state(jobNumber)).isEqualTo(State.DONE);
  }

  private long jobWithExpiredLease() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.advance(3 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    assertThat(home.task(jobNumber, 0).lapsed()).isTrue();
    return jobNumber;
  }

  @Test
  void expiredTaskWaitsForFinalReportOfReconnectedHost() {
    long jobNumber = jobWithExpiredLease();
    Image image = JobFixtures.image(1, BETA.node());
    home.report(BETA, guest(jobNumber, 1, running()));
    home.place(jobNumber, GAMMA, 0);
    assertThat(state(jobNumber)).as("the output is still in transit").isEqualTo(State.WAITING);
    home.report(BETA, guest(jobNumber, 1, leftHost(image)));
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.orders(GAMMA))
        .containsExactly(
            new Order.Start(id(jobNumber), 2, image, 0, HomeMachineFixture.LEASE_MILLIS, null));
  }

  @Test
  void expiredTaskStopsWaitingWhenHostIsUnreachableAgain() {
    long jobNumber = jobWithExpiredLease();
    home.report(BETA, guest(jobNumber, 1, running()));
    home.advance(BooksLimits.DEFAULTS.leaseMillisMin());
    home.place(jobNumber, GAMMA, 0);
    assertThat(state(jobNumber)).isEqualTo(State.STARTING);
  }

  @Test
  void restartedHomeAwaitsReportBeforeReusingLastHost() {
    long jobNumber = jobWithExpiredLease();
    home.restart();
    home.place(jobNumber, BETA, 0);
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    home.report(BETA, guest(jobNumber, 1, leftHost(JobFixtures.image(1, BETA.node()))));
    home.place(jobNumber, BETA, 0);
    assertThat(home.task(jobNumber, 0).image()).isEqualTo(JobFixtures.image(1, BETA.node()));
    assertThat(state(jobNumber)).isEqualTo(State.STARTING);
  }

  @Test
  void restartedHomeWaitsOnlyForLastHostAndAtMostOneLease() {
    long jobNumber = jobWithExpiredLease();
    long otherJob = jobWithExpiredLease();
    home.restart();
    home.place(otherJob, GAMMA, 0);
    assertThat(state(otherJob)).isEqualTo(State.STARTING);
    home.advance(HomeMachineFixture.LEASE_MILLIS + HomeMachineFixture.LEASE_MILLIS / 100);
    home.place(jobNumber, BETA, 0);
    assertThat(state(jobNumber)).isEqualTo(State.STARTING);
  }

  @Test
  void commitsMigrationAndKeepsSourceImageUntilStored() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    Image image = JobFixtures.image(1, BETA.node());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, moveRequested(1, GAMMA, image)));
    assertThat(home.orders(BETA)).containsExactly(new Order.Moved(id(jobNumber), 1, 1));
    assertThat(home.orders(GAMMA))
        .containsExactly(
            new Order.Start(id(jobNumber), 2, image, 1, HomeMachineFixture.LEASE_MILLIS, null));

    home.report(GAMMA, guest(jobNumber, 2, running()));
    home.report(BETA, guest(jobNumber, 1, leftHost(image)));
    assertThat(home.orders(BETA)).isEmpty();
    assertThat(home.effects())
        .contains(new HomeEffect.FetchImage(id(jobNumber), 1, image, /* isBudgeted= */ false));

    home.run(new BooksCommand.ImageStored(id(jobNumber), 1, JobFixtures.image(1, HOME)));
    home.report(BETA, guest(jobNumber, 1, leftHost(image)));
    assertThat(home.orders(BETA)).containsExactly(new Order.Drop(id(jobNumber), 1));
  }

  @Test
  void pauseOfMigrationDoesNotDependOnTheSourcesClock() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    Image image = JobFixtures.image(1, BETA.node());
    home.place(jobNumber, BETA, 0);
    GuestState request =
        new GuestState.AsksToMove(
            1,
            GAMMA,
            image,
            OutputEnds.NONE,
            "hand",
            0,
            /* pausedAtMillis= */ 5,
            /* pausedMillis= */ 250L);
    home.report(BETA, guest(jobNumber, 1, request));

    MoveRecord move = home.task(jobNumber, 0).moves().getFirst();
    assertThat(move.atMillis() - move.pausedAtMillis()).isEqualTo(250);
  }

  @Test
  void resumesFromSourceImageWhenTargetIsLostBeforeStart() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    Image image = JobFixtures.image(1, BETA.node());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, moveRequested(1, GAMMA, image)));
    home.report(new HostId(GAMMA.node(), 2));
    assertThat(home.task(jobNumber, 0).image()).isEqualTo(image);
    assertThat(job(jobNumber).waiting().contains(0)).isTrue();
  }

  @Test
  void fallsBackToStoredCheckpointWhenImageIsMissing() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.run(new BooksCommand.ImageStored(id(jobNumber), 1, JobFixtures.image(1, HOME)));
    home.report(
        BETA, guest(jobNumber, 1, moveRequested(1, GAMMA, JobFixtures.image(2, BETA.node()))));
    home.report(
        GAMMA, guest(jobNumber, 2, new GuestState.Refused(RefusalCode.NO_IMAGE, "not there")));
    assertThat(home.task(jobNumber, 0).image()).isEqualTo(JobFixtures.image(1, HOME));
  }

  @Test
  void abortsMigrationToRestartedTarget() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(new HostId(GAMMA.node(), 2));
    home.report(BETA, guest(jobNumber, 1, moveRequested(1, GAMMA, null)));
    assertThat(home.orders(BETA))
        .contains(new Order.MoveAborted(id(jobNumber), 1, 1, "gamma was restarted"));
    home.report(BETA, guest(jobNumber, 1, moveRequested(1, GAMMA, null)));
    assertThat(home.orders(BETA))
        .as("the earlier decision is resent")
        .contains(new Order.MoveAborted(id(jobNumber), 1, 1, "gamma was restarted"));
  }

  @Test
  void assignsNoTaskToEarlierSessionOfOwnNode() {
    HostId earlierSession = new HostId(JobFixtures.HOME, 1);
    home.run(new BooksCommand.Open(new HostId(JobFixtures.HOME, 2), "store", false));
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, earlierSession, 0);
    assertThat(home.orders(earlierSession)).isEmpty();
    home.place(jobNumber, BETA, 0);
    assertThat(home.report(BETA, guest(jobNumber, 1, moveRequested(1, earlierSession, null))))
        .singleElement()
        .isInstanceOf(BooksEvent.MoveAborted.class);
  }

  @Test
  void cancelOverridesMigrationAndSuccessfulExit() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.run(new BooksCommand.Cancel(jobNumber, null, "ann"));
    assertThat(home.orders(BETA))
        .containsExactly(new Order.Stop(id(jobNumber), 1, 1_000, "cancelled"));
    assertThat(home.report(BETA, guest(jobNumber, 1, moveRequested(1, GAMMA, null))))
        .singleElement()
        .isInstanceOf(BooksEvent.MoveAborted.class);
    home.report(BETA, guest(jobNumber, 1, exited(0)));
    assertThat(state(jobNumber)).isEqualTo(State.CANCELLED);
  }

  @Test
  void grantsNoLeaseToCancelledTaskBeforeStart() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.run(new BooksCommand.Cancel(jobNumber, null, "ann"));
    home.report(BETA, guest(jobNumber, 1, new GuestState.Preparing()));
    assertThat(home.orders(BETA)).hasSize(1).first().isInstanceOf(Order.Stop.class);
  }

  @Test
  void cancelsPendingTasksImmediately() {
    long jobNumber = home.submit(JobFixtures.job().array("1-100000").spec());
    assertThat(home.runForEvents(new BooksCommand.Cancel(jobNumber, null, "ann")))
        .hasSize(2)
        .last()
        .isInstanceOfSatisfying(
            BooksEvent.Ended.class,
            event -> assertThat(event.outcome()).isEqualTo(Outcome.CANCELLED));
    assertThat(home.machine().books().liveTasks()).isZero();
  }

  @Test
  void restartsRunningTaskOnlyOnExplicitRequest() {
    long jobNumber = home.submit(JobFixtures.job().moveMode(MoveMode.CHECKPOINT).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.run(new BooksCommand.Retry(jobNumber, null, false));
    assertThat(home.task(jobNumber, 0).cancelled())
        .as("a plain retry does not stop a running task")
        .isFalse();
    home.run(new BooksCommand.Retry(jobNumber, null, false, true));
    assertThat(home.orders(BETA)).anyMatch(Order.Stop.class::isInstance);
    home.restart();
    home.report(BETA, guest(jobNumber, 1, exited(0)));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(2);
    home.report(GAMMA, guest(jobNumber, 2, exited(0)));
    assertThat(state(jobNumber)).isEqualTo(State.DONE);
  }

  @Test
  void cancelOverridesEarlierRestartRequest() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.run(new BooksCommand.Retry(jobNumber, null, false, true));
    home.run(new BooksCommand.Cancel(jobNumber, null, "ann"));
    home.report(BETA, guest(jobNumber, 1, exited(143)));
    assertThat(state(jobNumber)).isEqualTo(State.CANCELLED);
  }

  @Test
  void ignoresExitOfAbandonedAttempt() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.run(new BooksCommand.Retry(jobNumber, null, false, true));
    home.run(new BooksCommand.ForgetNode(BETA.node()));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    home.report(BETA, guest(jobNumber, 1, exited(0)));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
  }

  @Test
  void cancelsOnlyPendingTasksWhenRequested() {
    long jobNumber = home.submit(JobFixtures.job().array("1-4").spec());
    home.place(jobNumber, BETA, 1);
    home.run(new BooksCommand.Cancel(jobNumber, null, "ann", true));
    assertThat(
            home.machine().view().countByState(home.machine().books().job(jobNumber), home.now()))
        .isEqualTo(Map.of(State.CANCELLED, 3, State.STARTING, 1));
    assertThat(home.task(jobNumber, 1).cancelled()).isFalse();
  }

  @Test
  void retriesFailedTaskUpToLimit() {
    long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, exited(3)));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    home.report(BETA, guest(jobNumber, 1, exited(3)));
    assertThat(state(jobNumber)).as("the same exit is not counted twice").isEqualTo(State.WAITING);
    home.advance(BooksLimits.DEFAULTS.retry().backoffMillis());
    home.run(new BooksCommand.Tick());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 2, exited(3)));
    assertThat(state(jobNumber)).isEqualTo(State.FAILED);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "nosuch | nosuch: not found on beta",
        "./a.py | ./a.py, or the interpreter in its first line, was not found on beta"
      })
  void avoidsHostWithoutCommandAndFailsWhenNoneIsLeft(String command, String reason) {
    long jobNumber = home.submit(JobFixtures.job().command(command).spec());
    home.place(jobNumber, BETA, 0);
    home.report(
        BETA, guest(jobNumber, 1, new GuestState.Refused(RefusalCode.NO_COMMAND, "not found")));
    assertThat(
            home.machine().view().heads(1, java.util.Map.of(), home.now()).get(0).excludedNodes())
        .containsExactly(BETA.node());
    assertThat(home.task(jobNumber, 0).restarts()).as("the task never ran").isZero();
    assertThat(home.task(jobNumber, 0).attempts()).isEmpty();
    home.run(new BooksCommand.NoHostLeft(jobNumber, java.util.Set.of(BETA.node(), GAMMA.node())));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    home.run(new BooksCommand.NoHostLeft(jobNumber, java.util.Set.of(BETA.node())));
    assertThat(state(jobNumber)).isEqualTo(State.FAILED);
    assertThat(job(jobNumber).exitOf(0).exit())
        .isEqualTo(Exit.code(127).withReason(new Reason(Cause.COMMAND_NOT_FOUND, reason)));
  }

  @Test
  void recordsAttemptHistoryOnRequeue() {
    long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
    home.advance(10);
    long placedAtMillis = home.now().epochMillis();
    home.place(jobNumber, BETA, 0);
    home.advance(10);
    home.report(BETA, guest(jobNumber, 1, exited(3)));
    TaskState task = home.task(jobNumber, 0);
    assertThat(task.attempts())
        .containsExactly(
            new TaskState.Attempt(
                BETA.node(),
                1,
                placedAtMillis,
                home.now().epochMillis(),
                task.why(),
                null,
                null,
                Cause.FAILED,
                List.of()));
    home.restart();
    assertThat(home.task(jobNumber, 0).attempts()).isEqualTo(task.attempts());
  }

  @Test
  void retryIncrementsAttemptNumber() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, exited(1)));
    home.run(new BooksCommand.Retry(jobNumber, null, true));
    home.place(jobNumber, BETA, 0);
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(2);
  }

  @Test
  void requeuesTasksOfForgottenNode() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    assertThat(home.runForEvents(new BooksCommand.ForgetNode(BETA.node())))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Requeued.class,
            event -> assertThat(event.proof()).isEqualTo(Proof.FORGOTTEN));
  }

  @Test
  void lostAttemptThatTheHomeHasStoppedDoesNotFailTheTask() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.run(new BooksCommand.ForgetNode(BETA.node()));
    Exit killed = Exit.signal(9).withReason(InterruptionReasons.NOT_ASSIGNED);
    home.report(
        BETA, guest(jobNumber, 1, new GuestState.Ended(killed, Report.OutputEnds.NONE, 1, 2)));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
  }

  @Test
  void lateNewsOfForgottenNodeSparesLaterAttempts() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    long placedMillis = home.task(jobNumber, 0).sinceMillis();
    assertThat(home.runForEvents(new BooksCommand.ForgetNode(BETA.node(), placedMillis - 1)))
        .isEmpty();
    assertThat(home.runForEvents(new BooksCommand.ForgetNode(BETA.node(), placedMillis)))
        .hasSize(1);
  }

  @Test
  void killsSupersededAttempt() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.run(new BooksCommand.ForgetNode(BETA.node()));
    home.place(jobNumber, GAMMA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.orders(BETA))
        .singleElement()
        .isInstanceOfSatisfying(Order.Stop.class, stop -> assertThat(stop.graceMillis()).isZero());
  }

  @Test
  void sendsSignalImmediatelyAndRepeatsUntilTimeout() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.run(new BooksCommand.Signal(jobNumber, null, 10, "r1"));
    assertThat(home.orders(BETA)).contains(new Order.Signal(id(jobNumber), 1, 10, "r1"));
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.orders(BETA)).contains(new Order.Signal(id(jobNumber), 1, 10, "r1"));
    home.advance(BooksLimits.DEFAULTS.orderResendMillis());
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.orders(BETA)).doesNotContain(new Order.Signal(id(jobNumber), 1, 10, "r1"));
  }

  @Test
  void showsTaskAsUnknownWhenHostStopsReporting() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.advance(BooksLimits.DEFAULTS.reportTimeoutMillis() + 1);
    assertThat(state(jobNumber)).isEqualTo(State.UNKNOWN);
  }
}
