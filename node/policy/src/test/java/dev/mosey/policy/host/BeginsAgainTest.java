package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
import dev.mosey.policy.host.Guest.Phase;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests migration by restart. The task must never exist on two hosts at once, even while paused.
 */
class BeginsAgainTest {
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final long LEASE = 10_000;
  private static final GuestState RUNS = new GuestState.Running(7, null);

  private final HostMachine guests =
      new HostMachine(BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private long orders;
  private long millis = 1_000_000;

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(guests.handle(input, new ClockReading(1_000_000_000 + millis, millis)));
  }

  private void order(Order order) {
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = HomeSamples.job().move(MoveMode.RESTART).spec();
    handle(
        new HostInput.OrdersIn(
            new Orders(books, ++orders, BETA, 1, List.of(order), Map.of(1L, spec))));
  }

  private void taken(HostId target) {
    handle(new HostInput.ImageTakenIn(new ImageTaken(ID, 1, 1, target, null)));
  }

  private void ends(Exit exit) {
    handle(new HostInput.BodyEnded(ID, 1, exit, OutputEnds.NONE, 10, true));
  }

  private GuestState reported() {
    return guests.reported(HOME).getFirst().state();
  }

  @BeforeEach
  void standsStillForItsMove() {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    order(new Order.Start(ID, 1, null, 0, LEASE, null));
    handle(new HostInput.BodyStarted(ID, 1, 7));
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.OfferAnswerIn(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    handle(new HostInput.BodyPaused(ID, 1, null, OutputEnds.NONE, 9));
  }

  @Test
  void itsHomeIsAskedWhenItsBodyIsGone() {
    taken(GAMMA);
    assertThat(effects).anyMatch(HostEffect.KillBody.class::isInstance);
    assertThat(reported()).isEqualTo(RUNS);
    ends(Exit.signal(9));
    assertThat(effects).contains(new HostEffect.ReportSoon(HOME));
    assertThat(reported())
        .isEqualTo(new GuestState.AsksToMove(1, GAMMA, null, OutputEnds.NONE, "hand", 0, 9));
  }

  @Test
  void itBeginsAgainAlsoWhenItsHomeSaysNo() {
    taken(GAMMA);
    ends(Exit.signal(9));
    order(new Order.MoveAborted(ID, 1, 1, "gamma was restarted"));
    // Reported as Refused, because Left would mark an at-most-once task as lost.
    assertThat(reported())
        .isEqualTo(new GuestState.Refused(RefusalCode.STOPPED, "gamma was restarted"));
  }

  @Test
  void whatHadEndedBeforeItStoodStillHasEndedAndDoesNotMove() {
    taken(GAMMA);
    ends(Exit.code(3).because("moves to gamma"));
    assertThat(reported()).isEqualTo(new GuestState.Ended(Exit.code(3), OutputEnds.NONE, 7, 10));
    assertThat(effects).contains(new HostEffect.Send(GAMMA.node(), new OfferWithdrawn(ID, 1, 1)));
  }

  @Test
  void aTargetThatWasRestartedHasNotTakenItAndItRunsOn() {
    taken(new HostId(GAMMA.node(), 2));
    assertThat(effects).contains(new HostEffect.ResumeBody(ID, 1));
    assertThat(guests.guest(ID, 1).phase()).isEqualTo(Phase.RUNNING);
  }

  @Test
  void whatCannotBeKilledIsWaitedForAsLongAsItsLease() {
    taken(GAMMA);
    millis += LEASE;
    handle(new HostInput.Tick());
    assertThat(guests.guest(ID, 1).phase()).isEqualTo(Phase.LEFT);
    assertThat(reported()).isEqualTo(RUNS);
    millis += 1_000;
    handle(new HostInput.Tick());
    assertThat(reported()).isInstanceOf(GuestState.Left.class);
  }

  @Test
  void itCanBeCancelledWhileItIsBeingEnded() {
    taken(GAMMA);
    order(new Order.Stop(ID, 1, 1_000, "cancelled"));
    assertThat(reported()).isEqualTo(RUNS);
    ends(Exit.signal(9));
    assertThat(reported()).isInstanceOf(GuestState.Ended.class);
  }
}
