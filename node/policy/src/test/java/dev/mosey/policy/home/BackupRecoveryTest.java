package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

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
  private static final BooksLimits.Backup JUMP = BooksLimits.USUAL.backup();
  private static final long PATIENCE = HomeMachineFixture.RULES.homeWaits(HomeMachineFixture.LEASE);

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static JobSpec spec() {
    return HomeSamples.job().spec();
  }

  private List<QueueHead> heads() {
    return home.machine.view().heads(5, Map.of(), home.now());
  }

  /** Takes a backup. Restoring the backup loses all later events. */
  private List<BooksEvent> backup() {
    return List.copyOf(home.journal);
  }

  private void tick() {
    home.run(new BooksCommand.Tick());
  }

  @Test
  void idsGoOnFarAboveWhatTheLostBooksMayHaveGivenOut() {
    long known = home.submit(spec());
    List<BooksEvent> backup = backup();
    long lost = home.submit(spec());
    home.restoreFrom(backup);
    long next = home.submit(spec());
    assertThat(next).isGreaterThan(lost).isEqualTo(known + 1 + JUMP.jobs());
    home.restart();
    assertThat(home.submit(spec())).as("also after a restart").isEqualTo(next + 1);
  }

  @Test
  void whatWaitsInTheBackupMayRunAndIsNotGivenOutBeforeItsLeaseIsOver() {
    long number = home.submit(spec());
    List<BooksEvent> backup = backup();
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, running()));

    home.restoreFrom(backup);
    home.place(number, GAMMA, 0);
    assertThat(home.element(number, 0)).isNull();
    assertThat(heads()).isEmpty();
    Job job = home.machine.books().job(number);
    PendingReason why = home.machine.view().why(job, 0, Map.of(), home.now());
    assertThat(why.reason())
        .isEqualTo(
            PendingReasons.retryDelay(
                PendingReasons.MAY_STILL_RUN.text(), home.now().epochMillis() + PATIENCE));
    home.report(BETA, guest(number, 1, running()));
    assertThat(home.orders(BETA))
        .as("an unknown attempt is stopped")
        .singleElement()
        .isInstanceOfSatisfying(
            Order.Stop.class, stop -> assertThat(stop.incarnation()).isEqualTo(1));

    home.millis += PATIENCE - 1;
    home.place(number, GAMMA, 0);
    assertThat(home.element(number, 0)).isNull();
    home.millis += 1;
    tick();
    assertThat(home.effects)
        .as("the scheduler is notified")
        .contains(new HomeEffect.QueueChanged());
    assertThat(heads()).hasSize(1);
    home.place(number, GAMMA, 0);
    assertThat(home.element(number, 0).incarnation()).isEqualTo(JUMP.attempts());
  }

  @Test
  void whatMayRunOnlyOnceIsHeldUntilSomebodyReleasesIt() {
    long number = home.submit(HomeSamples.job().array("0-2").nodeLoss(NodeLoss.FAIL).spec());
    home.place(number, BETA, 0);
    List<BooksEvent> backup = backup();
    // The other tasks may have run to completion after the backup.
    home.restoreFrom(backup);
    home.restart();
    home.millis += PATIENCE;
    tick();
    assertThat(heads()).isEmpty();
    home.place(number, GAMMA, 1, 2);
    assertThat(home.element(number, 1)).isNull();
    Job job = home.machine.books().job(number);
    assertThat(home.machine.view().state(job, 1, home.now())).isEqualTo(State.HELD);
    PendingReason why = home.machine.view().why(job, 1, Map.of(), home.now());
    assertThat(why.cause()).isEqualTo(Cause.FROM_BACKUP);
    assertThat(Books.restore(home.machine.books().snapshot(), BooksLimits.USUAL).job(number))
        .extracting(Job::holdReason)
        .isEqualTo(PendingReasons.MAY_HAVE_RUN);
    assertThat(home.machine.view().state(job, 0, home.now()))
        .as("running at backup time and never reported again")
        .isEqualTo(State.LOST);

    home.run(new BooksCommand.Release(number));
    home.place(number, GAMMA, 1);
    assertThat(home.element(number, 1).isPlaced()).isTrue();
  }

  @Test
  void aWaitingProgramWhoseClientIsLongGoneIsLost() {
    long programs = home.submit(HomeSamples.job().attached().nodeLoss(NodeLoss.FAIL).spec());
    long again = home.submit(HomeSamples.job().attached().spec());
    long placed = home.submit(HomeSamples.job().attached().spec());
    home.place(placed, BETA, 0);
    home.restoreFrom(backup());
    for (long number : List.of(programs, again)) {
      Job job = home.machine.books().job(number);
      assertThat(job.isEnded()).isTrue();
      assertThat(job.isHeld()).isFalse();
      assertThat(job.ending(0).outcome()).isEqualTo(BooksEvent.Outcome.LOST);
      assertThat(job.ending(0).exit().cause()).isEqualTo(Cause.FROM_BACKUP);
    }
    assertThat(home.machine.books().job(placed).isEnded())
        .as("the task may still be running")
        .isFalse();
  }

  @Test
  void booksThatTheSameNodeOpensAgainAreItsOwn() {
    long once = home.submit(HomeSamples.job().nodeLoss(NodeLoss.FAIL).spec());
    home.restoreFrom(backup());
    home.run(new BooksCommand.Release(once));
    long program = home.submit(HomeSamples.job().attached().spec());
    home.openFromBackup();
    assertThat(home.machine.books().job(once).isHeld()).isFalse();
    assertThat(home.machine.books().job(program).isEnded()).isFalse();
    assertThat(home.submit(spec())).isEqualTo(program + 1);
  }

  @Test
  void whatIsNewAfterTheBackupNeedsNoWaitAndBeginsAtOne() {
    home.restoreFrom(backup());
    home.submit(spec());
    home.restoreFrom(backup());
    long number = home.submit(spec());
    home.place(number, BETA, 0);
    assertThat(home.element(number, 0).incarnation()).isEqualTo(1);
  }

  @Test
  void whatTheBackupTakesForRunningIsNotStartedThereAfresh() {
    long number = home.submit(spec());
    home.place(number, BETA, 0);
    List<BooksEvent> backup = backup();
    // The task may have migrated to gamma after the backup.
    home.restoreFrom(backup);
    home.report(BETA);
    assertThat(home.orders(BETA)).isEmpty();
    home.report(new HostId(BETA.node(), BETA.session() + 1));
    assertThat(home.element(number, 0).isPlaced()).as("a restart of beta proves nothing").isTrue();
    home.millis += PATIENCE - 1;
    home.report(new HostId(BETA.node(), BETA.session() + 1));
    tick();
    assertThat(home.element(number, 0).isPlaced()).isTrue();
    home.millis += 1;
    tick();
    assertThat(home.element(number, 0).isPlaced()).isFalse();
    home.place(number, GAMMA, 0);
    assertThat(home.element(number, 0).incarnation()).isEqualTo(1 + JUMP.attempts());
    assertThat(home.element(number, 0).losses()).as("no node was lost").isEmpty();
  }

  @Test
  void whatStillRunsWhereTheBackupSaysRunsOn() {
    long number = home.submit(spec());
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, running()));
    home.restoreFrom(backup());
    for (int i = 0; i < 30; i++) {
      home.report(BETA, guest(number, 1, running()));
      assertThat(home.orders(BETA)).noneMatch(Order.Stop.class::isInstance);
      home.millis += 1_000;
      tick();
    }
    assertThat(home.element(number, 0).isPlaced()).isTrue();
    assertThat(home.element(number, 0).incarnation()).isEqualTo(1);
  }

  @Test
  void aMoveAfterTheBackupGoesOnAboveWhatAnybodyRemembers() {
    long number = home.submit(spec());
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, running()));
    home.restoreFrom(backup());
    home.report(BETA, guest(number, 1, running()));
    home.report(GAMMA);
    home.report(
        BETA,
        guest(number, 1, HomeMachineFixture.asks(1, GAMMA, HomeSamples.image(1, BETA.node()))));
    assertThat(home.element(number, 0).incarnation()).isEqualTo(1 + JUMP.attempts());
    assertThat(home.orders(GAMMA))
        .filteredOn(Order.Start.class::isInstance)
        .extracting(Order::id)
        .containsOnly(id(number));
  }

  @Test
  void theSnapshotKeepsWhatCameFromTheBackup() {
    long number = home.submit(spec());
    home.restoreFrom(backup());
    Books books = Books.restore(home.machine.books().snapshot(), BooksLimits.USUAL);
    assertThat(books.fromBackup())
        .isEqualTo(new BackupRecovery(number + 1, number + 1 + JUMP.jobs(), JUMP.attempts()));
    assertThat(books.nextJob()).isEqualTo(number + 1 + JUMP.jobs());
    assertThat(books.copy()).isEqualTo(books);
  }
}
