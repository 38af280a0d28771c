package dev.mosey.policy.home.books;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeMachineFixture;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.wire.Orders.Order;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests a home that was restored from a backup, when hosts may have newer state than the home. */
class BackupRecoveryTest {
  private static final BooksLimits.BackupGap ID_GAPS = BooksLimits.DEFAULTS.backupGap();
  private static final long LEASE_TIMEOUT_MILLIS =
      HomeMachineFixture.LEASE_RULES.homeWaitMillis(HomeMachineFixture.LEASE_MILLIS);

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static JobSpec spec() {
    return JobFixtures.job().spec();
  }

  private List<QueueHead> heads() {
    return home.machine().view().heads(5, Map.of(), home.now());
  }

  /** Takes a backup. Restoring the backup loses all later events. */
  private List<BooksEvent> backup() {
    return List.copyOf(home.journal());
  }

  private void tick() {
    home.run(new BooksCommand.Tick());
  }

  @Test
  void skipsJobIdsPossiblyIssuedAfterBackup() {
    long backedUpJob = home.submit(spec());
    List<BooksEvent> backup = backup();
    long lostJob = home.submit(spec());
    home.restoreFrom(backup);
    long nextJob = home.submit(spec());
    assertThat(nextJob).isGreaterThan(lostJob).isEqualTo(backedUpJob + 1 + ID_GAPS.jobs());
    home.restart();
    assertThat(home.submit(spec())).as("also after a restart").isEqualTo(nextJob + 1);
  }

  @Test
  void delaysPendingTasksUntilPossibleLeasesExpire() {
    long jobNumber = home.submit(spec());
    List<BooksEvent> backup = backup();
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));

    home.restoreFrom(backup);
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0)).isNull();
    assertThat(heads()).isEmpty();
    Job job = home.machine().books().job(jobNumber);
    PendingReason pendingReason = home.machine().view().pendingReason(job, 0, Map.of(), home.now());
    assertThat(pendingReason.reason())
        .isEqualTo(
            PendingReasons.retryDelay(
                PendingReasons.MAY_STILL_RUN.text(),
                home.now().epochMillis() + LEASE_TIMEOUT_MILLIS));
    home.report(BETA, guest(jobNumber, 1, running()));
    assertThat(home.orders(BETA))
        .as("an unknown attempt is stopped")
        .singleElement()
        .isInstanceOfSatisfying(
            Order.Stop.class, stop -> assertThat(stop.incarnation()).isEqualTo(1));

    home.advance(LEASE_TIMEOUT_MILLIS - 1);
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0)).isNull();
    home.advance(1);
    tick();
    assertThat(home.effects())
        .as("the scheduler is notified")
        .contains(new HomeEffect.QueueChanged());
    assertThat(heads()).hasSize(1);
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(ID_GAPS.attempts());
  }

  @Test
  void holdsAtMostOnceJobUntilReleased() {
    long jobNumber = home.submit(JobFixtures.job().array("0-2").nodeLoss(NodeLoss.FAIL).spec());
    home.place(jobNumber, BETA, 0);
    List<BooksEvent> backup = backup();
    // The other tasks may have run to completion after the backup.
    home.restoreFrom(backup);
    home.restart();
    home.advance(LEASE_TIMEOUT_MILLIS);
    tick();
    assertThat(heads()).isEmpty();
    home.place(jobNumber, GAMMA, 1, 2);
    assertThat(home.task(jobNumber, 1)).isNull();
    Job job = home.machine().books().job(jobNumber);
    assertThat(home.machine().view().state(job, 1, home.now())).isEqualTo(State.HELD);
    PendingReason pendingReason = home.machine().view().pendingReason(job, 1, Map.of(), home.now());
    assertThat(pendingReason.cause()).isEqualTo(Cause.FROM_BACKUP);
    assertThat(
            Books.restore(home.machine().books().snapshot(), BooksLimits.DEFAULTS).job(jobNumber))
        .extracting(Job::holdReason)
        .isEqualTo(PendingReasons.MAY_HAVE_RUN);
    assertThat(home.machine().view().state(job, 0, home.now()))
        .as("running at backup time and never reported again")
        .isEqualTo(State.LOST);

    home.run(new BooksCommand.Release(jobNumber));
    home.place(jobNumber, GAMMA, 1);
    assertThat(home.task(jobNumber, 1).isPlaced()).isTrue();
  }

  @Test
  void marksPendingAttachedJobsAsLost() {
    long atMostOnceJob = home.submit(JobFixtures.job().attached().nodeLoss(NodeLoss.FAIL).spec());
    long restartableJob = home.submit(JobFixtures.job().attached().spec());
    long placedJob = home.submit(JobFixtures.job().attached().spec());
    home.place(placedJob, BETA, 0);
    home.restoreFrom(backup());
    for (long jobNumber : List.of(atMostOnceJob, restartableJob)) {
      Job job = home.machine().books().job(jobNumber);
      assertThat(job.isEnded()).isTrue();
      assertThat(job.isHeld()).isFalse();
      assertThat(job.exitOf(0).outcome()).isEqualTo(BooksEvent.Outcome.LOST);
      assertThat(job.exitOf(0).exit().cause()).isEqualTo(Cause.FROM_BACKUP);
    }
    assertThat(home.machine().books().job(placedJob).isEnded())
        .as("the task may still be running")
        .isFalse();
  }

  @Test
  void reopeningInSameSessionDoesNotRepeatRecovery() {
    long atMostOnceJob = home.submit(JobFixtures.job().nodeLoss(NodeLoss.FAIL).spec());
    home.restoreFrom(backup());
    home.run(new BooksCommand.Release(atMostOnceJob));
    long attachedJob = home.submit(JobFixtures.job().attached().spec());
    home.openFromBackup();
    assertThat(home.machine().books().job(atMostOnceJob).isHeld()).isFalse();
    assertThat(home.machine().books().job(attachedJob).isEnded()).isFalse();
    assertThat(home.submit(spec())).isEqualTo(attachedJob + 1);
  }

  @Test
  void newJobStartsImmediatelyWithFirstAttempt() {
    home.restoreFrom(backup());
    home.submit(spec());
    home.restoreFrom(backup());
    long jobNumber = home.submit(spec());
    home.place(jobNumber, BETA, 0);
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(1);
  }

  @Test
  void requeuesUnreportedTaskOnlyAfterLeaseExpires() {
    long jobNumber = home.submit(spec());
    home.place(jobNumber, BETA, 0);
    List<BooksEvent> backup = backup();
    // The task may have migrated to gamma after the backup.
    home.restoreFrom(backup);
    home.report(BETA);
    assertThat(home.orders(BETA)).isEmpty();
    home.report(new HostId(BETA.node(), BETA.session() + 1));
    assertThat(home.task(jobNumber, 0).isPlaced()).as("a restart of beta proves nothing").isTrue();
    home.advance(LEASE_TIMEOUT_MILLIS - 1);
    home.report(new HostId(BETA.node(), BETA.session() + 1));
    tick();
    assertThat(home.task(jobNumber, 0).isPlaced()).isTrue();
    home.advance(1);
    tick();
    assertThat(home.task(jobNumber, 0).isPlaced()).isFalse();
    home.place(jobNumber, GAMMA, 0);
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(1 + ID_GAPS.attempts());
    assertThat(home.task(jobNumber, 0).losses()).as("no node was lost").isEmpty();
  }

  @Test
  void keepsTaskStillRunningOnRecordedHost() {
    long jobNumber = home.submit(spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.restoreFrom(backup());
    for (int i = 0; i < 30; i++) {
      home.report(BETA, guest(jobNumber, 1, running()));
      assertThat(home.orders(BETA)).noneMatch(Order.Stop.class::isInstance);
      home.advance(1_000);
      tick();
    }
    assertThat(home.task(jobNumber, 0).isPlaced()).isTrue();
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(1);
  }

  @Test
  void migrationAfterRestoreSkipsAttemptNumbers() {
    long jobNumber = home.submit(spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
    home.restoreFrom(backup());
    home.report(BETA, guest(jobNumber, 1, running()));
    home.report(GAMMA);
    home.report(
        BETA,
        guest(
            jobNumber,
            1,
            HomeMachineFixture.moveRequested(1, GAMMA, JobFixtures.image(1, BETA.node()))));
    assertThat(home.task(jobNumber, 0).incarnation()).isEqualTo(1 + ID_GAPS.attempts());
    assertThat(home.orders(GAMMA))
        .filteredOn(Order.Start.class::isInstance)
        .extracting(Order::id)
        .containsOnly(id(jobNumber));
  }

  @Test
  void snapshotPreservesRecoveryState() {
    long jobNumber = home.submit(spec());
    home.restoreFrom(backup());
    Books books = Books.restore(home.machine().books().snapshot(), BooksLimits.DEFAULTS);
    assertThat(books.backupRecovery())
        .isEqualTo(
            new BackupRecovery(jobNumber + 1, jobNumber + 1 + ID_GAPS.jobs(), ID_GAPS.attempts()));
    assertThat(books.nextJob()).isEqualTo(jobNumber + 1 + ID_GAPS.jobs());
    assertThat(books.copy()).isEqualTo(books);
  }
}
