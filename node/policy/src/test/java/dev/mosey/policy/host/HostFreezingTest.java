package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.host.Guest.Phase;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests how a host freezes, thaws and checkpoints guests. */
class HostFreezingTest {
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final ProcessId OTHER_ID = new ProcessId(HOME, 2, ProcessId.SINGLE);
  private static final Image IMAGE = JobFixtures.image(1, BETA.node());

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private JobSpec spec;
  private long ordersSeq;

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(host.handle(input, new ClockReading(1_001_000_000, 1_000_000)));
  }

  private void sendOrder(Order order) {
    BooksId books = new BooksId(HOME, "store", 1, 1);
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, ++ordersSeq, BETA, 1, List.of(order), Map.of(1L, spec, 2L, spec))));
  }

  private void startTask(MoveMode moveMode) {
    spec = JobFixtures.job().moveMode(moveMode).spec();
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    sendOrder(new Order.Start(ID, 1, null, 0, 0, null));
    handle(new HostInput.WorkloadStarted(ID, 1, 7));
  }

  private void exitWorkload() {
    handle(new HostInput.WorkloadExited(ID, 1, Exit.signal(9), OutputEnds.NONE, 10, true));
  }

  private void completePause(Image image) {
    handle(new HostInput.WorkloadPaused(ID, 1, image, OutputEnds.NONE, 9));
  }

  private GuestState reportedState() {
    return host.reportEntries(HOME).getFirst().state();
  }

  private Phase phase() {
    return host.guest(ID, 1).phase();
  }

  @Test
  void freezeCheckpointsTaskAndFreesSlot() {
    startTask(MoveMode.CHECKPOINT);
    sendOrder(new Order.Freeze(ID, 1, true));
    assertThat(effects).contains(new HostEffect.PauseWorkload(ID, 1));
    sendOrder(new Order.Freeze(ID, 1, true));
    assertThat(effects)
        .as("the pause is requested only once")
        .doesNotContain(new HostEffect.PauseWorkload(ID, 1));
    completePause(IMAGE);
    assertThat(host.freeSlots()).isEqualTo(2);
    assertThat(effects).anyMatch(HostEffect.SpoolPut.class::isInstance);
    exitWorkload();
    assertThat(reportedState())
        .isEqualTo(new GuestState.Left(IMAGE, OutputEnds.NONE, "frozen", false, FrozenBy.HAND));
  }

  @Test
  void suspendsNonMigratableTaskInPlaceUntilThaw() {
    startTask(MoveMode.NEVER);
    sendOrder(new Order.Freeze(ID, 1, true));
    completePause(null);
    assertThat(phase()).isEqualTo(Phase.FROZEN);
    assertThat(reportedState()).isEqualTo(new GuestState.Running(7, null, true));
    assertThat(host.freeSlots()).as("the suspended task keeps its slot").isEqualTo(1);
    sendOrder(new Order.Signal(ID, 1, 18, "wake up"));
    assertThat(effects).noneMatch(HostEffect.SignalWorkload.class::isInstance);
    sendOrder(new Order.Freeze(ID, 1, false));
    assertThat(effects).contains(new HostEffect.ResumeWorkload(ID, 1));
    assertThat(reportedState()).isEqualTo(new GuestState.Running(7, null));
  }

  @Test
  void handsOverSuspendedTaskToNextDaemon() {
    startTask(MoveMode.NEVER);
    sendOrder(new Order.Freeze(ID, 1, true));
    completePause(null);
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(host.isReadyToHandOver()).isTrue();
    assertThat(host.handoverState().guests())
        .singleElement()
        .satisfies(guest -> assertThat(guest.phase()).isEqualTo(Phase.FROZEN));
  }

  @Test
  void thawDuringCheckpointResumesLocally() {
    startTask(MoveMode.CHECKPOINT);
    sendOrder(new Order.Freeze(ID, 1, true));
    sendOrder(new Order.Freeze(ID, 1, false));
    completePause(IMAGE);
    assertThat(effects).contains(new HostEffect.ResumeWorkload(ID, 1));
    assertThat(phase()).isEqualTo(Phase.RUNNING);
  }

  @Test
  void freezeAbortsMigration() {
    startTask(MoveMode.CHECKPOINT);
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    sendOrder(new Order.Freeze(ID, 1, true));
    assertThat(effects)
        .anyMatch(effect ->
            effect instanceof HostEffect.MigrationFinished result
                && result.failure().equals("the task is being frozen"));
    completePause(IMAGE);
    assertThat(phase()).isEqualTo(Phase.LEFT);
  }

  @Test
  void failedPauseKeepsTaskRunningAndAllowsRetry() {
    startTask(MoveMode.CHECKPOINT);
    sendOrder(new Order.Freeze(ID, 1, true));
    handle(new HostInput.WorkloadPauseFailed(ID, 1, "not now"));
    assertThat(phase()).isEqualTo(Phase.RUNNING);
    sendOrder(new Order.Freeze(ID, 1, true));
    assertThat(effects).contains(new HostEffect.PauseWorkload(ID, 1));
  }

  @Test
  void hostDoesNotFreezeTaskThatCannotCheckpoint() {
    startTask(MoveMode.NEVER);
    handle(new HostInput.Freeze(ID, FrozenBy.LOAD));
    assertThat(effects).isEmpty();
  }

  @Test
  void reportsReasonForHostInitiatedFreeze() {
    startTask(MoveMode.LIVE);
    handle(new HostInput.Freeze(ID, FrozenBy.MEMORY));
    completePause(IMAGE);
    exitWorkload();
    assertThat(reportedState())
        .isEqualTo(
            new GuestState.Left(
                IMAGE,
                OutputEnds.NONE,
                "frozen: beta was short of memory",
                false,
                FrozenBy.MEMORY));
  }

  @Test
  void deliversEarlySignalOnceAfterStart() {
    startTask(MoveMode.NEVER);
    sendOrder(new Order.Start(OTHER_ID, 1, null, 0, 0, null));
    sendOrder(new Order.Signal(OTHER_ID, 1, 9, "end it"));
    assertThat(effects).noneMatch(HostEffect.SignalWorkload.class::isInstance);
    handle(new HostInput.WorkloadStarted(OTHER_ID, 1, 8));
    sendOrder(new Order.Signal(OTHER_ID, 1, 9, "end it"));
    assertThat(effects)
        .contains(
            new HostEffect.SignalWorkload(OTHER_ID, 1, 9, SignalTarget.ALL, /* step= */ null));
    sendOrder(new Order.Signal(OTHER_ID, 1, 9, "end it"));
    assertThat(effects)
        .as("delivered only once")
        .noneMatch(HostEffect.SignalWorkload.class::isInstance);
  }

  @Test
  void checkpointsOncePerRequestAndResumes() {
    startTask(MoveMode.CHECKPOINT);
    sendOrder(new Order.Save(ID, 1, "r1"));
    assertThat(effects).contains(new HostEffect.PauseWorkload(ID, 1));
    completePause(IMAGE);
    assertThat(reportedState()).isEqualTo(new GuestState.Running(7, IMAGE));
    sendOrder(new Order.Save(ID, 1, "r1"));
    assertThat(phase()).as("duplicate request").isEqualTo(Phase.RUNNING);
    sendOrder(new Order.Save(ID, 1, "r2"));
    assertThat(phase()).isEqualTo(Phase.PAUSING);
  }

  @Test
  void appliesOneRequestToEverySelectedTask() {
    startTask(MoveMode.CHECKPOINT);
    sendOrder(new Order.Start(OTHER_ID, 1, null, 0, 0, null));
    handle(new HostInput.WorkloadStarted(OTHER_ID, 1, 8));
    for (ProcessId task : List.of(ID, OTHER_ID)) {
      sendOrder(new Order.Signal(task, 1, 10, "signal request"));
      assertThat(effects)
          .contains(new HostEffect.SignalWorkload(task, 1, 10, SignalTarget.ALL, /* step= */ null));
      sendOrder(new Order.Save(task, 1, "checkpoint request"));
      assertThat(effects).contains(new HostEffect.PauseWorkload(task, 1));
    }
  }
}
