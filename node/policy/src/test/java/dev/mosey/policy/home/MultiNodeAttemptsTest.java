package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksSnapshot;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.UserLoad;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a task whose command runs on beta, and whose second node is gamma. */
class MultiNodeAttemptsTest {
  private static final GuestState PREPARING = new GuestState.Preparing();
  private static final GuestState STOPPED = ended(InterruptionReasons.OTHER_NODE_ENDED);

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static GuestState ended(Reason reason) {
    return new GuestState.Ended(Exit.signal(15).withReason(reason), Report.OutputEnds.NONE, 1, 2);
  }

  private void place(NodeLoss nodeLoss) {
    home.submit(
        JobFixtures.job().spec().toBuilder()
            .nodeLoss(nodeLoss)
            .resources(Resources.of(4, 0))
            .options(JobOptions.NONE.withNodeCount(2))
            .build());
    List<NodeShare> shares =
        Stream.of(BETA, GAMMA)
            .map(host -> new NodeShare(host, 1, Resources.of(2, 0), null))
            .toList();
    home.run(
        new BooksCommand.Place(
            List.of(new Assignment(1, List.of(BooksEvent.Run.of(0)), BETA, shares))));
  }

  private void start(NodeLoss nodeLoss) {
    place(nodeLoss);
    report(GAMMA, running());
    report(BETA, running());
  }

  private void report(HostId host, GuestState state) {
    home.report(host, guest(1, 1, state));
  }

  private State state() {
    return home.machine().view().state(home.machine().books().job(1), 0, home.now());
  }

  @Test
  void grantsTheCommandsLeaseOnceTheOtherNodeRuns() {
    place(NodeLoss.RESTART);
    assertThat(((Order.Start) home.orders(BETA).getFirst()).leaseMillis())
        .isEqualTo(Order.Start.NO_LEASE);
    report(GAMMA, PREPARING);
    report(BETA, PREPARING);
    assertThat(home.orders(BETA)).isEmpty();

    report(GAMMA, running());

    assertThat(home.orders(BETA)).singleElement().isInstanceOf(Order.Renew.class);
    assertThat(home.machine().view().loads(1).values())
        .extracting(UserLoad::cores)
        .containsExactly(4.0);
  }

  @Test
  void requeuesACommandThatNeverRanEvenIfItMayNotRestart() {
    place(NodeLoss.FAIL);
    report(BETA, PREPARING);
    home.run(new BooksCommand.ForgetNode(GAMMA.node()));
    assertThat(home.orders(BETA)).singleElement().isInstanceOf(Order.Stop.class);

    report(BETA, new GuestState.Refused(Report.RefusalCode.STOPPED, "stopped"));

    assertThat(state()).isEqualTo(State.WAITING);
    assertThat(home.task(1, 0).restarts()).isZero();
  }

  @Test
  void succeedsWhenAllNodesHaveStoppedAlsoAcrossARestart() {
    start(NodeLoss.FAIL);
    report(BETA, exited(0));
    Books books = home.machine().books();
    assertThat(
            Books.restore(
                Json.parse(Json.bytes(books.snapshot()), BooksSnapshot.class), books.limits()))
        .isEqualTo(books);
    home.restart();
    report(GAMMA, running());
    assertThat(home.orders(GAMMA)).hasAtLeastOneElementOfType(Order.Stop.class);
    assertThat(state().isEnd()).isFalse();

    report(GAMMA, STOPPED);

    assertThat(state()).isEqualTo(State.DONE);
    assertThat(home.machine().books().hosts()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"RESTART, 0, WAITING", "RESTART, 1, WAITING", "FAIL, 0, LOST", "FAIL, 1, LOST"})
  void lostNodeOverridesTheExitStatus(NodeLoss nodeLoss, int status, State expected) {
    start(nodeLoss);
    report(BETA, exited(status));
    home.advance(1_000_000);
    assertThat(state()).isEqualTo(State.UNKNOWN);

    home.run(new BooksCommand.Tick());
    report(BETA, exited(status));

    assertThat(state()).isEqualTo(expected);
  }

  @Test
  void failsWithTheReasonOfTheOtherNode() {
    start(NodeLoss.RESTART);
    report(GAMMA, ended(ExitReasons.memoryLimit(100)));
    report(BETA, STOPPED);

    assertThat(state()).isEqualTo(State.FAILED);
    assertThat(home.task(1, 0).ending().exit().cause()).isEqualTo(Cause.MEMORY_LIMIT);
  }

  @Test
  void cancellationOverridesALostNode() {
    start(NodeLoss.RESTART);
    home.run(new BooksCommand.ForgetNode(GAMMA.node()));
    home.run(new BooksCommand.Cancel(1, null, "ann"));
    report(BETA, STOPPED);

    assertThat(state()).isEqualTo(State.CANCELLED);
  }
}
