package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * A host keeps reporting but never accepts a placed task, because the orders are lost or the host
 * is faulty.
 */
class NotTakenTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long number = home.submit(HomeSamples.job().spec());
  private long startedAt;

  /**
   * Sends an empty report every second until one produces events or the time is up. Returns those
   * events.
   */
  private List<BooksEvent> speaks(long millis) {
    List<BooksEvent> events = List.of();
    for (long passed = 0; passed < millis && events.isEmpty(); passed += 1_000) {
      home.millis += 1_000;
      events = home.report(BETA);
      if (home.orders(BETA).stream().anyMatch(Order.Start.class::isInstance)) {
        startedAt = home.millis;
      }
    }
    return events;
  }

  @Test
  void itGoesElsewhereWhenNoLeaseOfItIsLeft() {
    home.place(number, BETA, 0);
    long placedAt = home.millis;
    assertThat(speaks(60_000))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Requeued.class,
            event -> {
              assertThat(event.proof()).isEqualTo(Proof.LEASE_LAPSED);
              assertThat(event.cause()).isEqualTo(Cause.NOT_STARTED);
            });
    assertThat(startedAt - placedAt).isGreaterThan(HomeMachineFixture.LEASE);
    assertThat(home.millis - startedAt).isGreaterThan(HomeMachineFixture.LEASE);
    QueueHead head = home.machine.view().heads(1, Map.of(), home.now()).getFirst();
    assertThat(head.avoid()).containsExactly(BETA.node());
  }

  @Test
  void whoTakesItLateKeepsIt() {
    home.place(number, BETA, 0);
    assertThat(speaks(20_000)).isEmpty();
    assertThat(home.orders(BETA)).as("the start order is no longer resent").isEmpty();
    assertThat(home.report(BETA, guest(number, 1, running()))).isEmpty();
    assertThat(home.orders(BETA))
        .containsExactly(new Order.Renew(id(number), 1, HomeMachineFixture.LEASE));
  }

  @Test
  void whatIsCancelledMeanwhileEndsThoughItsHostNeverAnswers() {
    home.place(number, BETA, 0);
    speaks(2_000);
    home.run(new BooksCommand.Cancel(number, null, "ann"));
    assertThat(speaks(60_000))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Ended.class,
            event -> assertThat(event.outcome()).isEqualTo(BooksEvent.Outcome.CANCELLED));
  }

  @Test
  void whatAReportHasNoRoomForIsNotMissed() {
    home.place(number, BETA, 0);
    for (int seq = 1; seq < 60; seq++) {
      home.millis += 1_000;
      Report partial = new Report(BETA, seq, null, List.of(), true, 0);
      assertThat(home.events(new BooksCommand.HostReport(partial))).isEmpty();
      assertThat(home.orders(BETA)).hasSize(1);
    }
  }
}
