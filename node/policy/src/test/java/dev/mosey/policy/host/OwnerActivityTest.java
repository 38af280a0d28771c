package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.host.HostEffect.PauseWorkload;
import dev.mosey.policy.host.HostEffect.SuspendWorkload;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests how a host treats guests while the machine's owner is active. */
class OwnerActivityTest {
  private static final ProcessId GUEST_TASK = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final ProcessId LOCAL_TASK = new ProcessId(BETA.node(), 1, ProcessId.SINGLE);

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private JobSpec spec = JobFixtures.job().moveMode(MoveMode.RESTART).spec();
  private long ordersSeq;

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(host.handle(input, new ClockReading(1_001_000_000, 1_000_000)));
  }

  private void setMode(Mode mode, int slots) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), slots), mode));
  }

  private void sendStartOrder(ProcessId id) {
    NodeName home = id.home();
    handle(new HostInput.ReportDue(home));
    Order order = new Order.Start(id, 1, null, 0, 0, null);
    BooksId books = new BooksId(home, "store", 1, 1);
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, ++ordersSeq, BETA, 1, List.of(order), Map.of(1L, spec))));
  }

  private void startTask(ProcessId id) {
    sendStartOrder(id);
    handle(new HostInput.WorkloadStarted(id, 1, 7));
  }

  private GuestState reportedState() {
    return host.reportEntries(HOME).getFirst().state();
  }

  @Test
  void suspendsGuestsButNotLocalTasks() {
    setMode(Mode.OPEN, 2);
    startTask(GUEST_TASK);
    startTask(LOCAL_TASK);
    handle(new HostInput.OwnerActivityChanged(true));
    assertThat(effects).contains(new SuspendWorkload(GUEST_TASK, 1, true));
    assertThat(effects).doesNotContain(new SuspendWorkload(LOCAL_TASK, 1, true));
    assertThat(reportedState()).isEqualTo(new GuestState.Running(7, null, true, FrozenBy.OWNER));
    assertThat(host.reportEntries(BETA.node()).getFirst().state())
        .isEqualTo(new GuestState.Running(7, null));
    handle(new HostInput.OwnerActivityChanged(false));
    assertThat(effects).contains(new SuspendWorkload(GUEST_TASK, 1, false));
    assertThat(reportedState()).isEqualTo(new GuestState.Running(7, null));
  }

  @Test
  void endsASlotInsteadOfSuspendingIt() {
    spec = spec.toBuilder().options(JobOptions.NONE.with(OptionKey.SPREAD_SLOTS, true)).build();
    setMode(Mode.OPEN, 2);
    startTask(GUEST_TASK);
    handle(new HostInput.OwnerActivityChanged(true));
    assertThat(effects)
        .contains(new HostEffect.SignalWorkload(GUEST_TASK, 1, 15, SignalTarget.ALL, null))
        .doesNotHaveAnyElementsOfTypes(SuspendWorkload.class);
  }

  @Test
  void suspendsStartingGuestAndRefusesNewGuests() {
    setMode(Mode.OPEN, 2);
    sendStartOrder(GUEST_TASK);
    handle(new HostInput.OwnerActivityChanged(true));
    assertThat(effects)
        .as("the workload is about to start")
        .contains(new SuspendWorkload(GUEST_TASK, 1, true));
    setMode(Mode.IN_USE, 2);
    ProcessId lateGuest = new ProcessId(HOME, 2, ProcessId.SINGLE);
    Order order = new Order.Start(lateGuest, 1, null, 0, 0, null);
    BooksId books = new BooksId(HOME, "store", 1, 1);
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, ++ordersSeq, BETA, 1, List.of(order), Map.of(2L, spec))));
    assertThat(host.guest(lateGuest, 1).phase()).isEqualTo(Guest.Phase.REFUSED);
    startTask(LOCAL_TASK);
    assertThat(host.guest(LOCAL_TASK, 1).phase()).isEqualTo(Guest.Phase.RUNNING);
  }

  @Test
  void suspendedGuestCanMigrate() {
    setMode(Mode.OPEN, 2);
    startTask(GUEST_TASK);
    handle(new HostInput.OwnerActivityChanged(true));
    handle(new HostInput.MoveOut(GUEST_TASK, GAMMA.node(), "owner", 0));
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(GUEST_TASK, 1, 1, GAMMA, null)));
    assertThat(effects).contains(new PauseWorkload(GUEST_TASK, 1));
  }
}
