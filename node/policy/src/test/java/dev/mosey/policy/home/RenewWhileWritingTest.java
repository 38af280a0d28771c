package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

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
  private final long number = home.submit(HomeSamples.job().spec());
  private long seq = 100;

  RenewWhileWritingTest() {
    home.place(number, BETA, 0);
    home.report(BETA, guest(number, 1, running()));
  }

  /** Processes a batch whose events are treated as not yet durable. */
  private List<BooksEvent> writes(BooksCommand... commands) {
    return home.machine.turn(List.of(commands), home.now()).events();
  }

  private List<Order> answer(Report.Guest... guests) {
    Report report = new Report(BETA, ++seq, null, List.of(guests));
    return home.machine.renew(report, home.now()).stream()
        .flatMap(effect -> ((HomeEffect.SendOrders) effect).orders().orders().stream())
        .toList();
  }

  private BooksCommand submit() {
    return new BooksCommand.Submit("k", HomeSamples.job().spec(), false);
  }

  @Test
  void leasesGoOnAndTheHomeWaitsForThem() {
    assertThat(writes(submit())).hasSize(1);
    for (int seconds = 0; seconds < 60; seconds += 2) {
      home.millis += 2_000;
      assertThat(answer(guest(number, 1, running())))
          .containsExactly(new Order.Renew(id(number), 1, HomeMachineFixture.LEASE));
    }
    home.millis += HomeMachineFixture.LEASE;
    assertThat(home.events(new BooksCommand.Tick())).isEmpty();
    home.millis += HomeMachineFixture.LEASE / 100;
    assertThat(home.events(new BooksCommand.Tick())).hasSize(1);
  }

  @Test
  void whatHasEndedMeanwhileIsNotTakenForLost() {
    writes(submit());
    home.millis += HomeMachineFixture.LEASE - 1;
    answer(guest(number, 1, ended(0)));
    home.millis += 1_000;
    assertThat(home.events(new BooksCommand.Tick())).isEmpty();
  }

  @Test
  void whatThisVeryWriteTakesAwayIsNotRenewed() {
    home.millis += HomeMachineFixture.LEASE + HomeMachineFixture.LEASE / 100;
    assertThat(writes(new BooksCommand.Tick())).hasSize(1);
    assertThat(answer(guest(number, 1, running()))).isEmpty();
  }

  @Test
  void nothingBeginsBeforeItIsWritten() {
    long second = home.submit(HomeSamples.job().spec());
    writes(
        new BooksCommand.Place(
            List.of(new Assignment(second, List.of(BooksEvent.Run.of(0)), BETA))));
    home.millis += 5_000;
    assertThat(answer(guest(number, 1, running())))
        .containsExactly(new Order.Renew(id(number), 1, HomeMachineFixture.LEASE));
  }

  /** A lease would make the host start a task that is still preparing. */
  @Test
  void whatIsCancelledGetsNoLeaseBeforeItHasStartedButKeepsItForItsGrace() {
    long second = home.submit(HomeSamples.job().spec());
    home.place(second, BETA, 0);
    home.run(new BooksCommand.Cancel(number, null, "ann"));
    home.run(new BooksCommand.Cancel(second, null, "ann"));
    writes(submit());
    home.millis += 5_000;
    assertThat(answer(guest(number, 1, running()), guest(second, 1, new GuestState.Preparing())))
        .containsExactly(new Order.Renew(id(number), 1, HomeMachineFixture.LEASE));
  }

  @Test
  void noHostIsToldOfAnOpeningThatIsNotWritten() {
    Books books = new Books(HomeSamples.HOME, BooksLimits.USUAL);
    home.journal.forEach(books::apply);
    home.machine = new HomeMachine(books, HomeMachineFixture.RULES, SafetyRules.SAFE, home.now());
    assertThat(answer(guest(number, 1, running()))).isEmpty();
    assertThat(writes(new BooksCommand.Open(home.machine.books().openedBy(), "store", false)))
        .isNotEmpty();
    assertThat(answer(guest(number, 1, running()))).isEmpty();
  }
}
