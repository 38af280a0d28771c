package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests lease renewal while the home waits for a slow journal write. */
class RenewWhileWritingTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long jobNumber = home.submit(JobFixtures.job().spec());
  private long seq = 100;

  RenewWhileWritingTest() {
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, running()));
  }

  /** Processes a batch whose events are treated as not yet durable. */
  private List<BooksEvent> beginWrite(BooksCommand... commands) {
    return home.machine().processBatch(List.of(commands), home.now()).events();
  }

  private List<Order> renewalOrders(Report.Guest... guests) {
    Report report = new Report(BETA, ++seq, null, List.of(guests));
    return home.machine().renew(report, home.now()).stream()
        .flatMap(effect -> ((HomeEffect.SendOrders) effect).orders().orders().stream())
        .toList();
  }

  private BooksCommand submitCommand() {
    return new BooksCommand.Submit("k", JobFixtures.job().spec(), false);
  }

  @Test
  void renewsAndHonorsLeasesDuringWrite() {
    assertThat(beginWrite(submitCommand())).hasSize(1);
    for (int seconds = 0; seconds < 60; seconds += 2) {
      home.advance(2_000);
      assertThat(renewalOrders(guest(jobNumber, 1, running())))
          .containsExactly(new Order.Renew(id(jobNumber), 1, HomeMachineFixture.LEASE_MILLIS));
    }
    home.advance(HomeMachineFixture.LEASE_MILLIS);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
    home.advance(HomeMachineFixture.LEASE_MILLIS / 100);
    assertThat(home.runForEvents(new BooksCommand.Tick())).hasSize(1);
  }

  @Test
  void taskExitingDuringWriteIsNotLost() {
    beginWrite(submitCommand());
    home.advance(HomeMachineFixture.LEASE_MILLIS - 1);
    renewalOrders(guest(jobNumber, 1, exited(0)));
    home.advance(1_000);
    assertThat(home.runForEvents(new BooksCommand.Tick())).isEmpty();
  }

  @Test
  void doesNotRenewTaskRequeuedByPendingWrite() {
    home.advance(HomeMachineFixture.LEASE_MILLIS + HomeMachineFixture.LEASE_MILLIS / 100);
    assertThat(beginWrite(new BooksCommand.Tick())).hasSize(1);
    assertThat(renewalOrders(guest(jobNumber, 1, running()))).isEmpty();
  }

  @Test
  void doesNotStartTaskBeforePlacementIsDurable() {
    long secondJob = home.submit(JobFixtures.job().spec());
    beginWrite(
        new BooksCommand.Place(
            List.of(new Assignment(secondJob, List.of(BooksEvent.Run.of(0)), BETA))));
    home.advance(5_000);
    assertThat(renewalOrders(guest(jobNumber, 1, running())))
        .containsExactly(new Order.Renew(id(jobNumber), 1, HomeMachineFixture.LEASE_MILLIS));
  }

  /** A lease would make the host start a task that is still preparing. */
  @Test
  void renewsCancelledTaskOnlyIfRunning() {
    long secondJob = home.submit(JobFixtures.job().spec());
    home.place(secondJob, BETA, 0);
    home.run(new BooksCommand.Cancel(jobNumber, null, "ann"));
    home.run(new BooksCommand.Cancel(secondJob, null, "ann"));
    beginWrite(submitCommand());
    home.advance(5_000);
    assertThat(
            renewalOrders(
                guest(jobNumber, 1, running()), guest(secondJob, 1, new GuestState.Preparing())))
        .containsExactly(new Order.Renew(id(jobNumber), 1, HomeMachineFixture.LEASE_MILLIS));
  }

  @Test
  void sendsNoOrdersBeforeOpenIsDurable() {
    Books books = new Books(JobFixtures.HOME, BooksLimits.DEFAULTS);
    home.journal().forEach(books::apply);
    home.machine =
        new HomeMachine(books, HomeMachineFixture.LEASE_RULES, SafetyRules.SAFE, home.now());
    assertThat(renewalOrders(guest(jobNumber, 1, running()))).isEmpty();
    assertThat(beginWrite(new BooksCommand.Open(home.machine().books().openedBy(), "store", false)))
        .isNotEmpty();
    assertThat(renewalOrders(guest(jobNumber, 1, running()))).isEmpty();
  }
}
