package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
import dev.mosey.policy.host.HostEffect.PauseBody;
import dev.mosey.policy.host.HostEffect.RestBody;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests how a host treats guests while the machine's owner is active. */
class OwnerNeedsTest {
  private static final ProcessId GUEST = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final ProcessId OWN = new ProcessId(BETA.node(), 1, ProcessId.SINGLE);

  private final HostMachine host =
      new HostMachine(BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private final JobSpec spec = HomeSamples.job().move(MoveMode.RESTART).spec();
  private long orders;

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(host.handle(input, new ClockReading(1_001_000_000, 1_000_000)));
  }

  private void mode(Mode mode, int slots) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), slots), mode));
  }

  private void start(ProcessId id) {
    NodeName home = id.home();
    handle(new HostInput.ReportDue(home));
    Order order = new Order.Start(id, 1, null, 0, 0, null);
    BooksId books = new BooksId(home, "store", 1, 1);
    handle(
        new HostInput.OrdersIn(
            new Orders(books, ++orders, BETA, 1, List.of(order), Map.of(1L, spec))));
  }

  private void runs(ProcessId id) {
    start(id);
    handle(new HostInput.BodyStarted(id, 1, 7));
  }

  private GuestState reported() {
    return host.reported(HOME).getFirst().state();
  }

  @Test
  void guestsStandStillAndSayWhyAndItsOwnRunOn() {
    mode(Mode.OPEN, 2);
    runs(GUEST);
    runs(OWN);
    handle(new HostInput.OwnerNeeds(true));
    assertThat(effects).contains(new RestBody(GUEST, 1, true));
    assertThat(effects).doesNotContain(new RestBody(OWN, 1, true));
    assertThat(reported()).isEqualTo(new GuestState.Running(7, null, true, FrozenBy.OWNER));
    assertThat(host.reported(BETA.node()).getFirst().state())
        .isEqualTo(new GuestState.Running(7, null));
    handle(new HostInput.OwnerNeeds(false));
    assertThat(effects).contains(new RestBody(GUEST, 1, false));
    assertThat(reported()).isEqualTo(new GuestState.Running(7, null));
  }

  @Test
  void whatHasNotBegunGoesBackToItsHomeAndNothingMoreComes() {
    mode(Mode.OPEN, 2);
    start(GUEST);
    handle(new HostInput.OwnerNeeds(true));
    assertThat(effects).as("the workload is about to start").contains(new RestBody(GUEST, 1, true));
    mode(Mode.IN_USE, 2);
    ProcessId late = new ProcessId(HOME, 2, ProcessId.SINGLE);
    Order order = new Order.Start(late, 1, null, 0, 0, null);
    BooksId books = new BooksId(HOME, "store", 1, 1);
    handle(
        new HostInput.OrdersIn(
            new Orders(books, ++orders, BETA, 1, List.of(order), Map.of(2L, spec))));
    assertThat(host.guest(late, 1).phase()).isEqualTo(Guest.Phase.REFUSED);
    runs(OWN);
    assertThat(host.guest(OWN, 1).phase()).isEqualTo(Guest.Phase.RUNNING);
  }

  @Test
  void whoStandsStillCanMoveAway() {
    mode(Mode.OPEN, 2);
    runs(GUEST);
    handle(new HostInput.OwnerNeeds(true));
    handle(new HostInput.MoveOut(GUEST, GAMMA.node(), "owner", 0));
    handle(new HostInput.OfferAnswerIn(new OfferAnswer(GUEST, 1, 1, GAMMA, null)));
    assertThat(effects).contains(new PauseBody(GUEST, 1));
  }
}
