package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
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
class UnacknowledgedStartTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long jobNumber = home.submit(JobFixtures.job().spec());
  private long lastStartOrderAt;

  /**
   * Sends an empty report every second until one produces events or the time is up. Returns those
   * events.
   */
  private List<BooksEvent> sendEmptyReports(long millis) {
    List<BooksEvent> events = List.of();
    for (long elapsedMillis = 0;
        elapsedMillis < millis && events.isEmpty();
        elapsedMillis += 1_000) {
      home.advance(1_000);
      events = home.report(BETA);
      if (home.orders(BETA).stream().anyMatch(Order.Start.class::isInstance)) {
        lastStartOrderAt = home.nowMillis();
      }
    }
    return events;
  }

  @Test
  void requeuesAndAvoidsHostAfterLastLeaseExpires() {
    home.place(jobNumber, BETA, 0);
    long placedAt = home.nowMillis();
    assertThat(sendEmptyReports(60_000))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Requeued.class,
            event -> {
              assertThat(event.proof()).isEqualTo(Proof.LEASE_LAPSED);
              assertThat(event.cause()).isEqualTo(Cause.NOT_STARTED);
            });
    assertThat(lastStartOrderAt - placedAt).isGreaterThan(HomeMachineFixture.LEASE_MILLIS);
    assertThat(home.nowMillis() - lastStartOrderAt).isGreaterThan(HomeMachineFixture.LEASE_MILLIS);
    QueueHead head = home.machine().view().heads(1, Map.of(), home.now()).getFirst();
    assertThat(head.excludedNodes()).containsExactly(BETA.node());
  }

  @Test
  void hostKeepsTaskAcknowledgedLate() {
    home.place(jobNumber, BETA, 0);
    assertThat(sendEmptyReports(20_000)).isEmpty();
    assertThat(home.orders(BETA)).as("the start order is no longer resent").isEmpty();
    assertThat(home.report(BETA, guest(jobNumber, 1, running()))).isEmpty();
    assertThat(home.orders(BETA))
        .containsExactly(new Order.Renew(id(jobNumber), 1, HomeMachineFixture.LEASE_MILLIS));
  }

  @Test
  void cancelCompletesWithoutAcknowledgement() {
    home.place(jobNumber, BETA, 0);
    sendEmptyReports(2_000);
    home.run(new BooksCommand.Cancel(jobNumber, null, "ann"));
    assertThat(sendEmptyReports(60_000))
        .singleElement()
        .isInstanceOfSatisfying(
            BooksEvent.Ended.class,
            event -> assertThat(event.outcome()).isEqualTo(BooksEvent.Outcome.CANCELLED));
  }

  @Test
  void partialReportDoesNotCountTaskAsMissing() {
    home.place(jobNumber, BETA, 0);
    for (int seq = 1; seq < 60; seq++) {
      home.advance(1_000);
      Report partialReport = new Report(BETA, seq, null, List.of(), true, 0);
      assertThat(home.runForEvents(new BooksCommand.HostReport(partialReport))).isEmpty();
      assertThat(home.orders(BETA)).hasSize(1);
    }
  }
}
