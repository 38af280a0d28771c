package dev.mosey.policy.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests exits that reach the home only after an absence. */
class LateExitTest {
  private final HomeMachineFixture home = new HomeMachineFixture();

  private long start(JobFixtures job) {
    long number = home.submit(job.spec());
    home.place(number, JobFixtures.BETA, 0);
    report(JobFixtures.BETA, number, 1, HomeMachineFixture.running());
    return number;
  }

  private List<BooksEvent> report(HostId host, long job, int attempt, Report.GuestState state) {
    return home.report(host, HomeMachineFixture.guest(job, attempt, state));
  }

  private void expireLease() {
    home.advance(900_000);
    home.run(new BooksCommand.Tick());
  }

  @Test
  void lateExitIsNotCountedAsRestart() {
    long job = start(JobFixtures.job());
    expireLease();
    Exit exit = Exit.signal(15).withReason(ExitReasons.TIME_LIMIT);
    report(
        JobFixtures.BETA, job, 1, new Report.GuestState.Ended(exit, Report.OutputEnds.NONE, 1, 2));
    assertThat(home.task(job, 0).restarts()).isZero();
    assertThat(home.task(job, 0).attempts()).isEmpty();
  }

  @Test
  void taskIsNotPlacedWhileItsLateResultsAreDelivered() {
    long job = start(JobFixtures.job().stdoutFile("/out"));
    expireLease();
    report(JobFixtures.BETA, job, 1, HomeMachineFixture.exited(0));
    home.place(job, JobFixtures.GAMMA, 0);
    assertThat(home.task(job, 0).incarnation()).isEqualTo(1);
  }

  @Test
  void runTimeOfMigratedTaskExcludesWaitForHome() {
    long job = start(JobFixtures.job());
    home.advance(5_000);
    report(JobFixtures.BETA, job, 1, HomeMachineFixture.moveRequested(1, JobFixtures.GAMMA, null));
    home.advance(900_000);
    BooksEvent.Ended ended =
        (BooksEvent.Ended)
            report(JobFixtures.GAMMA, job, 2, HomeMachineFixture.exited(0)).getFirst();
    assertThat(ended.endMillis() - ended.startedAt()).isEqualTo(5_001);
  }

  private long endOf(long job, long startMillis, long runMillis) {
    report(
        JobFixtures.BETA,
        job,
        1,
        new Report.GuestState.Ended(
            Exit.code(0), Report.OutputEnds.NONE, startMillis, startMillis + runMillis));
    return home.machine().books().job(job).endedAt();
  }

  @Test
  void exitDuringOutageKeepsItsTimeDespiteSlowHostClock() {
    long job = start(JobFixtures.job());
    long startMillis = home.now().epochMillis();
    expireLease();

    assertThat(endOf(job, startMillis - 60_000, 20_000)).isEqualTo(startMillis + 20_000);
  }

  @Test
  void exitLongAfterOutageIsNotBackdated() {
    long job = start(JobFixtures.job());
    long startMillis = home.now().epochMillis();
    home.advance(900_000); // The host sleeps, which its run time omits.
    for (int second = 0; second < 100; second++) {
      report(JobFixtures.BETA, job, 1, HomeMachineFixture.running());
      home.advance(1_000);
    }

    assertThat(endOf(job, startMillis, 100_000)).isEqualTo(home.now().epochMillis());
  }

  @Test
  void stateIsUnknownUntilHostReportsToRestartedHome() {
    long job = start(JobFixtures.job());
    home.advance(60_000);
    home.restart();
    assertThat(home.machine().view().state(home.machine().books().job(job), 0, home.now()))
        .isEqualTo(JobView.State.UNKNOWN);
  }
}
