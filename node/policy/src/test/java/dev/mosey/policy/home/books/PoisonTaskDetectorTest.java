package dev.mosey.policy.home.books;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.BooksLimitsFixtures;
import dev.mosey.policy.home.HomeMachineFixture;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * A task that appears to crash its hosts is held, but a task that merely ran on a failed host is
 * not.
 */
class PoisonTaskDetectorTest {
  private static final HostId DELTA = new HostId(NodeName.of("delta"), 1);
  private static final long LOSS_INTERVAL_MILLIS = 400_000;

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static HostId restarted(HostId host) {
    return new HostId(host.node(), host.session() + 1);
  }

  private Job job(long jobNumber) {
    return home.machine().books().job(jobNumber);
  }

  private State state(long jobNumber) {
    return home.machine().view().state(job(jobNumber), 0, home.now());
  }

  private void startJobs(HostId host, long... jobNumbers) {
    List<Report.Guest> guests = new ArrayList<>();
    for (long jobNumber : jobNumbers) {
      home.place(jobNumber, host, 0);
      guests.add(guest(jobNumber, home.task(jobNumber, 0).incarnation(), running()));
    }
    home.report(host, guests.toArray(Report.Guest[]::new));
  }

  private void expireLeases() {
    home.advance(2 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
  }

  /** Runs the jobs on the host, then lets their leases expire. */
  private void crashWhileRunning(HostId host, long... jobNumbers) {
    startJobs(host, jobNumbers);
    expireLeases();
    home.advance(LOSS_INTERVAL_MILLIS);
  }

  @Test
  void holdsTaskWithReasonAfterTwoHostsDie() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    crashWhileRunning(GAMMA, jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    crashWhileRunning(BETA, jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
    Reason holdReason = PendingReasons.hostsDied(List.of(GAMMA.node(), BETA.node()));
    assertThat(home.task(jobNumber, 0).holdReason()).isEqualTo(holdReason);
    PendingReason pendingReason =
        home.machine().view().pendingReason(job(jobNumber), 0, Map.of(), home.now());
    assertThat(pendingReason.reason()).isEqualTo(holdReason);
    assertThat(home.machine().view().heads(10, Map.of(), home.now())).isEmpty();
    home.place(jobNumber, DELTA, 0);
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
    assertThat(home.machine().view().countByState(job(jobNumber), home.now()))
        .isEqualTo(Map.of(State.HELD, 1));
  }

  @Test
  void releaseResetsLossCount() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    crashWhileRunning(BETA, jobNumber);
    crashWhileRunning(GAMMA, jobNumber);
    home.run(new BooksCommand.Release(jobNumber));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    crashWhileRunning(BETA, jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    crashWhileRunning(GAMMA, jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
  }

  @Test
  void holdSurvivesHomeRestart() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    crashWhileRunning(BETA, jobNumber);
    crashWhileRunning(GAMMA, jobNumber);
    home.restart();
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
    assertThat(home.machine().view().heads(10, Map.of(), home.now())).isEmpty();
  }

  @Test
  void doesNotHoldTaskPresentAtOnlyOneLoss() {
    long poisonJob = home.submit(JobFixtures.job().spec());
    long healthyJob = home.submit(JobFixtures.job().spec());
    crashWhileRunning(BETA, poisonJob, healthyJob);
    crashWhileRunning(GAMMA, poisonJob);
    assertThat(state(poisonJob)).isEqualTo(State.HELD);
    assertThat(state(healthyJob)).isEqualTo(State.WAITING);
  }

  @Test
  void repeatedLossOfSameNodeDoesNotHoldTask() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    for (int i = 0; i < 5; i++) {
      crashWhileRunning(new HostId(BETA.node(), BETA.session() + i), jobNumber);
    }
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
  }

  @Test
  void hostRestartWithoutTaskCountsAsLoss() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    startJobs(BETA, jobNumber);
    home.report(restarted(BETA));
    home.advance(LOSS_INTERVAL_MILLIS);
    startJobs(GAMMA, jobNumber);
    home.report(restarted(GAMMA));
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
  }

  @Test
  void ignoresLossesBeforeTaskStarted() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    for (HostId host : List.of(BETA, GAMMA, DELTA)) {
      home.place(jobNumber, host, 0);
      home.report(host, guest(jobNumber, home.task(jobNumber, 0).incarnation(), preparing()));
      home.report(restarted(host));
      home.advance(LOSS_INTERVAL_MILLIS);
    }
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
  }

  private static GuestState preparing() {
    return new GuestState.Preparing();
  }

  @Test
  void drainDoesNotCountAsLoss() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    for (HostId host : List.of(BETA, GAMMA, DELTA)) {
      startJobs(host, jobNumber);
      int incarnation = home.task(jobNumber, 0).incarnation();
      home.report(
          restarted(host), guest(jobNumber, incarnation, HomeMachineFixture.leftHost(null)));
      home.advance(LOSS_INTERVAL_MILLIS);
    }
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    assertThat(home.task(jobNumber, 0).losses()).isEmpty();
  }

  @Test
  void oldLossesExpire() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    crashWhileRunning(BETA, jobNumber);
    home.advance(BooksLimits.DEFAULTS.poisonWindowMillis());
    crashWhileRunning(GAMMA, jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    crashWhileRunning(BETA, jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
  }

  @Test
  void correlatedNodeLossesDoNotHoldTask() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    long otherJob = home.submit(JobFixtures.job().spec());
    // Two power failures take down both nodes, and each time the job runs on one of them.
    startJobs(BETA, jobNumber);
    startJobs(GAMMA, otherJob);
    expireLeases();
    home.advance(LOSS_INTERVAL_MILLIS);
    startJobs(GAMMA, jobNumber);
    startJobs(BETA, otherJob);
    expireLeases();
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    assertThat(state(otherJob)).isEqualTo(State.WAITING);
    assertThat(home.task(jobNumber, 0).losses()).hasSize(2);
  }

  @Test
  void eventuallyHoldsConcurrentPoisonTasks() {
    long firstJob = home.submit(JobFixtures.job().spec());
    long secondJob = home.submit(JobFixtures.job().spec());
    List<HostId> hosts = new ArrayList<>();
    for (int i = 1; i <= 8; i++) {
      hosts.add(new HostId(NodeName.of("n" + i), 1));
    }
    for (int i = 0; i < 8; i += 2) {
      assertThat(state(firstJob)).isEqualTo(State.WAITING);
      startJobs(hosts.get(i), firstJob);
      startJobs(hosts.get(i + 1), secondJob);
      expireLeases();
      home.advance(LOSS_INTERVAL_MILLIS);
    }
    assertThat(state(firstJob)).isEqualTo(State.HELD);
    assertThat(state(secondJob)).isEqualTo(State.HELD);
  }

  @Test
  void holdsTasksOfSameArrayDespiteCorrelatedLosses() {
    long jobNumber = home.submit(JobFixtures.job().array("1-2").spec());
    for (int round = 0; round < 2; round++) {
      for (int position = 0; position < 2; position++) {
        HostId host = position == round ? BETA : GAMMA;
        home.place(jobNumber, host, position);
        ProcessId id = new ProcessId(HOME, jobNumber, position + 1);
        home.report(host, Report.Guest.of(id, round + 1, running()));
      }
      expireLeases();
      home.advance(LOSS_INTERVAL_MILLIS);
    }
    assertThat(home.machine().view().countByState(job(jobNumber), home.now()))
        .isEqualTo(Map.of(State.HELD, 2));
  }

  @Test
  void holdsOnlyAffectedArrayTask() {
    long jobNumber = home.submit(JobFixtures.job().array("1-3").spec());
    for (HostId host : List.of(BETA, GAMMA)) {
      home.place(jobNumber, host, 1);
      int incarnation = home.task(jobNumber, 1).incarnation();
      ProcessId id = new ProcessId(HOME, jobNumber, 2);
      home.report(host, Report.Guest.of(id, incarnation, running()));
      expireLeases();
      home.advance(LOSS_INTERVAL_MILLIS);
    }
    assertThat(home.machine().view().countByState(job(jobNumber), home.now()))
        .isEqualTo(Map.of(State.HELD, 1, State.WAITING, 2));
    assertThat(job(jobNumber).startableCount()).isEqualTo(2);
    home.run(new BooksCommand.RunNow(jobNumber));
    assertThat(job(jobNumber).startableCount()).as("RunNow releases the hold").isEqualTo(3);
  }

  @Test
  void retractsLossWhenHostReportsPartition() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    crashWhileRunning(BETA, jobNumber);
    crashWhileRunning(GAMMA, jobNumber);
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
    GuestState.Left leftState = new GuestState.Left(null, OutputEnds.NONE, "lease lapsed", true);
    home.report(BETA, guest(jobNumber, 1, leftState));
    assertThat(state(jobNumber)).isEqualTo(State.WAITING);
    assertThat(home.task(jobNumber, 0).losses())
        .extracting(TaskState.NodeLoss::node)
        .containsExactly(GAMMA.node());
    assertThat(home.report(BETA, guest(jobNumber, 1, leftState)))
        .as("recorded only once")
        .isEmpty();
  }

  @Test
  void stalledHostCountsAsLoss() {
    long jobNumber = home.submit(JobFixtures.job().spec());
    crashWhileRunning(BETA, jobNumber);
    crashWhileRunning(GAMMA, jobNumber);
    home.report(BETA, guest(jobNumber, 1, HomeMachineFixture.leftHost(null)));
    assertThat(state(jobNumber)).isEqualTo(State.HELD);
  }

  @Test
  void zeroThresholdDisablesDetection() {
    HomeMachineFixture disabledHome = new HomeMachineFixture(limitsWithLossThreshold(0));
    long jobNumber = disabledHome.submit(JobFixtures.job().spec());
    for (HostId host : List.of(BETA, GAMMA, DELTA)) {
      disabledHome.place(jobNumber, host, 0);
      disabledHome.report(
          host, guest(jobNumber, disabledHome.task(jobNumber, 0).incarnation(), running()));
      disabledHome.report(restarted(host));
      disabledHome.advance(LOSS_INTERVAL_MILLIS);
    }
    assertThat(
            disabledHome
                .machine()
                .view()
                .state(disabledHome.machine().books().job(jobNumber), 0, disabledHome.now()))
        .isEqualTo(State.WAITING);
    assertThat(disabledHome.task(jobNumber, 0).losses()).isEmpty();
  }

  private static BooksLimits limitsWithLossThreshold(int lossThreshold) {
    return BooksLimitsFixtures.with(Map.of("poisonAfter", lossThreshold));
  }
}
