package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.CircuitBreakerSettings;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A host on which tasks keep failing is excluded until a probe task succeeds or an operator
 * readmits it.
 */
class HostCircuitBreakerTest {
  private static final CircuitBreakerSettings SETTINGS = BooksLimits.DEFAULTS.circuitBreaker();

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static Report.Guest guest(long jobNumber, int index, int incarnation, GuestState state) {
    return Report.Guest.of(new ProcessId(HOME, jobNumber, index), incarnation, state);
  }

  private boolean tryPlace(HostId host, long jobNumber) {
    BooksReply.Placed reply = (BooksReply.Placed) home.place(jobNumber, host, 0);
    return !reply.assignments().isEmpty();
  }

  /**
   * Submits a job, places it on the host and reports the given final state. Returns the job number.
   */
  private long runJob(HostId host, GuestState finalState) {
    long jobNumber = home.submit(JobFixtures.job().spec());
    assertThat(tryPlace(host, jobNumber)).isTrue();
    home.report(host, guest(jobNumber, ProcessId.SINGLE, 1, finalState));
    return jobNumber;
  }

  private void failOnBeta(int count) {
    for (int i = 0; i < count; i++) {
      runJob(BETA, exited(1));
    }
  }

  private Map<NodeName, String> excludedHosts() {
    return home.machine().links().circuitBreaker().blockedHosts(home.now().bootMillis());
  }

  private boolean isBetaExcluded() {
    return excludedHosts().containsKey(BETA.node());
  }

  @Test
  void excludesHostAfterConsecutiveFailures() {
    runJob(GAMMA, exited(0));
    failOnBeta(SETTINGS.failureThreshold() - 1);
    assertThat(isBetaExcluded()).isFalse();
    long lastJob = runJob(BETA, exited(7));
    assertThat(excludedHosts().get(BETA.node()))
        .isEqualTo(
            "5 tasks in a row failed immediately on this node, while other nodes work; last"
                + " failure: alpha."
                + lastJob
                + " exited with status 7");
    assertThat(home.effects())
        .contains(new HomeEffect.TrustChanged(excludedHosts()), new HomeEffect.QueueChanged());
    long nextJob = home.submit(JobFixtures.job().spec());
    assertThat(tryPlace(BETA, nextJob)).isFalse();
    assertThat(home.machine().view().heads(1, Map.of(), home.now()).getFirst().excludedNodes())
        .containsExactly(BETA.node());
    assertThat(
            home.machine().view().pendingReason(job(nextJob), 0, Map.of(), home.now()).refusals())
        .containsEntry(BETA.node(), NodeReasons.failing(excludedHosts().get(BETA.node())));
    assertThat(tryPlace(GAMMA, nextJob)).isTrue();
  }

  private Job job(long jobNumber) {
    return home.machine().books().job(jobNumber);
  }

  @Test
  void successResetsFailureCount() {
    runJob(GAMMA, exited(0));
    failOnBeta(SETTINGS.failureThreshold() - 1);
    runJob(BETA, exited(0));
    failOnBeta(SETTINGS.failureThreshold() - 1);
    assertThat(isBetaExcluded()).isFalse();
  }

  @Test
  void ignoresJobsThatAlsoFailOnOtherHosts() {
    runJob(GAMMA, exited(0));
    for (int i = 0; i < 2 * SETTINGS.failureThreshold(); i++) {
      long jobNumber = home.submit(JobFixtures.job().retries(1).spec());
      tryPlace(BETA, jobNumber);
      home.report(BETA, guest(jobNumber, ProcessId.SINGLE, 1, exited(1)));
      home.advance(BooksLimits.DEFAULTS.retry().backoffMillis());
      home.run(new BooksCommand.Tick());
      tryPlace(GAMMA, jobNumber);
      home.report(GAMMA, guest(jobNumber, ProcessId.SINGLE, 2, exited(1)));
    }
    assertThat(excludedHosts()).isEmpty();
  }

  @Test
  void excludesNoHostWhenNoTaskSucceedsAnywhere() {
    failOnBeta(3 * SETTINGS.failureThreshold());
    assertThat(excludedHosts()).isEmpty();
  }

  @Test
  void ignoresFailuresThatAreNotImmediate() {
    runJob(GAMMA, exited(0));
    long runtimeMillis = SETTINGS.immediateFailureMillis() + 1;
    for (int i = 0; i < 2 * SETTINGS.failureThreshold(); i++) {
      runJob(BETA, new GuestState.Ended(Exit.code(1), OutputEnds.NONE, 1, 1 + runtimeMillis));
    }
    assertThat(excludedHosts()).isEmpty();
  }

  @Test
  void ignoresTimeLimitsAndCancellations() {
    runJob(GAMMA, exited(0));
    for (int i = 0; i < 2 * SETTINGS.failureThreshold(); i++) {
      Exit timeLimitExit = Exit.signal(9).because("time limit");
      runJob(BETA, new GuestState.Ended(timeLimitExit, OutputEnds.NONE, 1, 2));
      long jobNumber = home.submit(JobFixtures.job().spec());
      tryPlace(BETA, jobNumber);
      home.run(new BooksCommand.Cancel(jobNumber, null, "ann"));
      home.report(BETA, guest(jobNumber, ProcessId.SINGLE, 1, exited(1)));
    }
    assertThat(excludedHosts()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 13, 15})
  void ignoresSignalsFromTheUserOrAClosedPipe(int signal) {
    runJob(GAMMA, exited(0));
    failOnBeta(SETTINGS.failureThreshold() - 1);
    runJob(BETA, new GuestState.Ended(Exit.signal(signal), OutputEnds.NONE, 1, 2));
    runJob(BETA, exited(128 + signal));
    assertThat(isBetaExcluded()).isFalse();
    runJob(BETA, new GuestState.Ended(Exit.signal(4), OutputEnds.NONE, 1, 2));
    assertThat(isBetaExcluded()).as("SIGILL counts, and the count was not reset").isTrue();
  }

  @Test
  void ignoresFailuresOfJobsThatMayRunOnlyOnThatHost() {
    runJob(GAMMA, exited(0));
    for (int i = 0; i < 2 * SETTINGS.failureThreshold(); i++) {
      long jobNumber = home.submit(JobFixtures.job().onNodes(BETA.node()).spec());
      assertThat(tryPlace(BETA, jobNumber)).isTrue();
      home.report(BETA, guest(jobNumber, ProcessId.SINGLE, 1, exited(1)));
    }
    assertThat(excludedHosts()).isEmpty();
  }

  @Test
  void probesAreNotReportedAsNewExclusions() {
    excludeBeta();
    home.advance(SETTINGS.backoffMillis());
    home.run(new BooksCommand.Tick());
    assertThat(home.effects()).noneMatch(HomeEffect.TrustChanged.class::isInstance);
    placeProbe();
    assertThat(home.effects()).noneMatch(HomeEffect.TrustChanged.class::isInstance);
  }

  @Test
  void reportsReadmissionOfHostThatIsDueForProbe() {
    excludeBeta();
    home.advance(SETTINGS.backoffMillis());
    home.run(new BooksCommand.Tick());
    home.run(new BooksCommand.TrustHost(BETA.node()));
    assertThat(home.effects()).contains(new HomeEffect.TrustChanged(Map.of()));
  }

  @Test
  void countsArrayTaskFailuresOnceArraySucceedsElsewhere() {
    long arrayJob = home.submit(JobFixtures.job().array("0-9").spec());
    for (int i = 0; i < SETTINGS.failureThreshold(); i++) {
      home.place(arrayJob, BETA, i);
      home.report(BETA, guest(arrayJob, i, 1, exited(1)));
    }
    assertThat(isBetaExcluded()).as("the job itself may be faulty").isFalse();
    home.place(arrayJob, GAMMA, 9);
    home.report(GAMMA, guest(arrayJob, 9, 1, exited(0)));
    assertThat(isBetaExcluded()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void withholdsArrayUntilItsTaskElsewhereShowsWhereTheFaultLies(boolean isJobFaulty) {
    long arrayJob = home.submit(JobFixtures.job().array("0-9").spec());
    home.place(arrayJob, GAMMA, 9);
    for (int i = 0; i < SETTINGS.failureThreshold(); i++) {
      home.place(arrayJob, BETA, i);
      home.report(BETA, guest(arrayJob, i, 1, exited(1)));
    }
    assertThat(((BooksReply.Placed) home.place(arrayJob, BETA, 5)).assignments()).isEmpty();
    assertThat(isBetaExcluded()).as("other jobs may still use it").isFalse();

    home.advance(SETTINGS.immediateFailureMillis() + 1);
    home.report(
        GAMMA, guest(arrayJob, 9, 1, isJobFaulty ? exited(1) : HomeMachineFixture.running()));
    assertThat(home.effects()).contains(new HomeEffect.QueueChanged());
    assertThat(isBetaExcluded()).isEqualTo(!isJobFaulty);
    assertThat(((BooksReply.Placed) home.place(arrayJob, BETA, 5)).assignments())
        .hasSize(isJobFaulty ? 1 : 0);
  }

  @Test
  void countsStartFailures() {
    runJob(GAMMA, exited(0));
    for (int i = 0; i < SETTINGS.failureThreshold(); i++) {
      runJob(BETA, new GuestState.Refused(RefusalCode.NO_IMAGE, "its disk is full"));
    }
    assertThat(excludedHosts().get(BETA.node())).endsWith("its disk is full");
  }

  @Test
  void oldFailuresExpire() {
    runJob(GAMMA, exited(0));
    failOnBeta(SETTINGS.failureThreshold() - 1);
    home.advance(SETTINGS.windowMillis() + 1);
    runJob(GAMMA, exited(0));
    failOnBeta(SETTINGS.failureThreshold() - 1);
    assertThat(isBetaExcluded()).isFalse();
  }

  private void excludeBeta() {
    runJob(GAMMA, exited(0));
    failOnBeta(SETTINGS.failureThreshold());
    assertThat(isBetaExcluded()).isTrue();
  }

  private long placeProbe() {
    long arrayJob = home.submit(JobFixtures.job().array("1-4").spec());
    List<Run> allTasks = List.of(new Run(0, 3));
    BooksReply.Placed reply =
        (BooksReply.Placed)
            home.run(new BooksCommand.Place(List.of(new Assignment(arrayJob, allTasks, BETA))));
    assertThat(reply.assignments().stream().mapToInt(Assignment::size).sum())
        .as("one task at a time")
        .isEqualTo(1);
    return arrayJob;
  }

  @Test
  void successfulProbeReadmitsHost() {
    excludeBeta();
    home.advance(SETTINGS.backoffMillis());
    home.run(new BooksCommand.Tick());
    assertThat(home.effects()).contains(new HomeEffect.QueueChanged());
    assertThat(isBetaExcluded()).isFalse();
    long probeJob = placeProbe();
    assertThat(isBetaExcluded()).as("while the probe is running").isTrue();
    home.report(BETA, guest(probeJob, 1, 1, exited(0)));
    assertThat(isBetaExcluded()).isFalse();
    assertThat(home.machine().view().excludedHosts()).isEmpty();
    home.place(probeJob, BETA, 1, 2, 3);
    assertThat(job(probeJob).placedCount()).isEqualTo(3);
  }

  @Test
  void longRunningProbeReadmitsHost() {
    excludeBeta();
    home.advance(SETTINGS.backoffMillis());
    long probeJob = placeProbe();
    home.report(BETA, guest(probeJob, 1, 1, running()));
    assertThat(isBetaExcluded()).isTrue();
    home.advance(SETTINGS.immediateFailureMillis() + 1);
    home.report(BETA, guest(probeJob, 1, 1, running()));
    assertThat(isBetaExcluded()).isFalse();
  }

  @Test
  void failedProbeDoublesBackoffUpToLimit() {
    excludeBeta();
    long backoffMillis = SETTINGS.backoffMillis();
    for (int i = 0; i < 10; i++) {
      home.advance(backoffMillis - 1);
      home.report(GAMMA);
      assertThat(isBetaExcluded()).as("just before probe %d", i).isTrue();
      home.advance(1);
      assertThat(isBetaExcluded()).as("probe %d", i).isFalse();
      runJob(BETA, exited(1));
      backoffMillis = Math.min(2 * backoffMillis, SETTINGS.backoffMaxMillis());
    }
    assertThat(backoffMillis).isEqualTo(SETTINGS.backoffMaxMillis());
  }

  @Test
  void retriesRefusedProbeAfterBackoff() {
    excludeBeta();
    home.advance(SETTINGS.backoffMillis());
    long probeJob = placeProbe();
    home.report(BETA, guest(probeJob, 1, 1, new GuestState.Refused(RefusalCode.FULL, "full")));
    assertThat(isBetaExcluded()).isTrue();
    home.advance(SETTINGS.backoffMillis());
    assertThat(isBetaExcluded()).isFalse();
    assertThat(home.machine().view().excludedHosts()).containsKey(BETA.node());
  }

  @Test
  void readmitsHostManually() {
    excludeBeta();
    home.run(new BooksCommand.TrustHost(BETA.node()));
    assertThat(excludedHosts()).isEmpty();
    assertThat(home.effects())
        .contains(new HomeEffect.TrustChanged(Map.of()), new HomeEffect.QueueChanged());
    failOnBeta(SETTINGS.failureThreshold() - 1);
    assertThat(isBetaExcluded()).as("the failure count was reset").isFalse();
  }
}
