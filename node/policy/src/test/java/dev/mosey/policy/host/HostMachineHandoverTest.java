package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the handover of guests to the next daemon during a planned restart. */
class HostMachineHandoverTest {
  private static final HostId BETA = JobFixtures.BETA;
  private static final HostId GAMMA = JobFixtures.GAMMA;
  private static final BooksId BOOKS = new BooksId(HOME, "store", 1, 1);
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final ClockReading NOW = new ClockReading(1_000_000, 1_000_000);

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(host.handle(input, NOW));
  }

  private void startTask(JobSpec spec) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    long seq = findReport(effects).seq();
    Orders.Order start = new Orders.Order.Start(ID, 1, null, 0, 10_000, null, false);
    handle(
        new HostInput.OrdersReceived(
            new Orders(BOOKS, 1, BETA, seq, List.of(start), Map.of(1L, spec))));
    handle(new HostInput.WorkloadStarted(ID, 1, 5));
  }

  private static Report findReport(List<HostEffect> effects) {
    return effects.stream()
        .filter(HostEffect.Send.class::isInstance)
        .map(effect -> ((HostEffect.Send) effect).message())
        .filter(Report.class::isInstance)
        .map(Report.class::cast)
        .findFirst()
        .orElseThrow();
  }

  private boolean hasEffect(Class<? extends HostEffect> type) {
    return effects.stream().anyMatch(type::isInstance);
  }

  private static HostMachine successor(HostMachine predecessor) {
    return new HostMachine(
        new HostId(predecessor.self().node(), predecessor.self().session() + 1),
        HostPolicySettings.DEFAULTS,
        SafetyRules.SAFE,
        List.of(),
        List.of(BOOKS),
        predecessor.handoverState());
  }

  @Test
  void successorKeepsTasksAndReportsPreviousSession() {
    startTask(JobFixtures.job().spec());
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(host.isReadyToHandOver()).isTrue();
    assertThat(hasEffect(HostEffect.KillWorkload.class)).isFalse();
    HostMachine nextHost = successor(host);
    Report report = findReport(nextHost.handle(new HostInput.Tick(), NOW));
    assertThat(report.host().session()).isEqualTo(BETA.session() + 1);
    assertThat(report.continues()).isEqualTo(BETA.session());
    assertThat(report.guests())
        .singleElement()
        .satisfies(guest -> assertThat(guest.state()).isInstanceOf(GuestState.Running.class));
    assertThat(nextHost.freeSlots()).isZero();
  }

  @Test
  void secondHandoverStillReportsOriginalSession() {
    startTask(JobFixtures.job().spec());
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    HostMachine secondHost = successor(host);
    secondHost.handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART), NOW);
    Report report = findReport(successor(secondHost).handle(new HostInput.Tick(), NOW));
    assertThat(report.host().session()).isEqualTo(BETA.session() + 2);
    assertThat(report.continues()).isEqualTo(BETA.session());
  }

  @Test
  void abortsOfferedMigrationsAndRejectsNewOnes() {
    startTask(JobFixtures.job().spec());
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(host.isReadyToHandOver()).isTrue();
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    assertThat(effects)
        .singleElement()
        .isInstanceOfSatisfying(
            HostEffect.MigrationFinished.class,
            result -> assertThat(result.failure()).contains("is restarting"));
  }

  @Test
  void waitsForPendingMigrationCommit() {
    startTask(JobFixtures.job().moveMode(MoveMode.RESTART).spec());
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    handle(new HostInput.WorkloadPaused(ID, 1, null, OutputEnds.NONE, 7));
    handle(new HostInput.ImageTakenReceived(new ImageTaken(ID, 1, 1, GAMMA, null)));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    handle(new HostInput.WorkloadExited(ID, 1, Exit.signal(9), OutputEnds.NONE, 9, true));
    assertThat(host.isReadyToHandOver()).as("a pending commit cannot be handed over").isFalse();
    Orders.Order movedOrder = new Orders.Order.Moved(ID, 1, 1);
    handle(
        new HostInput.OrdersReceived(new Orders(BOOKS, 2, BETA, 1, List.of(movedOrder), Map.of())));
    assertThat(host.isReadyToHandOver()).isTrue();
  }

  @Test
  void checkpointsJavaTaskBeforeHandover() {
    startTask(JobFixtures.job().kind(Kind.JAVA).spec());
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(host.isReadyToHandOver()).isFalse();
    assertThat(hasEffect(HostEffect.PauseWorkload.class)).isTrue();
    handle(
        new HostInput.WorkloadPaused(ID, 1, JobFixtures.image(1, BETA.node()), OutputEnds.NONE, 7));
    handle(new HostInput.WorkloadExited(ID, 1, Exit.signal(9), OutputEnds.NONE, 9, true));
    assertThat(host.isReadyToHandOver()).isTrue();
    assertThat(host.handoverState().guests()).isEmpty();
  }

  @Test
  void handsOverStoppingTask() {
    startTask(JobFixtures.job().spec());
    Orders.Order stop = new Orders.Order.Stop(ID, 1, 1_000, "cancelled");
    handle(new HostInput.OrdersReceived(new Orders(BOOKS, 2, BETA, 1, List.of(stop), Map.of())));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(host.isReadyToHandOver()).isTrue();
    assertThat(host.handoverState().guests())
        .singleElement()
        .satisfies(guest -> assertThat(guest.phase()).isEqualTo(Guest.Phase.STOPPING));
  }

  @Test
  void exitAfterHandoverReportsResultFilesNotCheckpoint() {
    startTask(JobFixtures.job().spec());
    handle(new HostInput.WorkloadCheckpointed(ID, 1, JobFixtures.image(1, BETA.node())));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    HostMachine nextHost = successor(host);
    Image resultFiles = JobFixtures.image(2, BETA.node());
    nextHost.handle(
        new HostInput.WorkloadExited(ID, 1, Exit.code(0), OutputEnds.NONE, 9, true, resultFiles),
        NOW);
    assertThat(findReport(nextHost.handle(new HostInput.ReportDue(HOME), NOW)).guests())
        .singleElement()
        .extracting(Report.Guest::state)
        .isEqualTo(new GuestState.Ended(Exit.code(0), OutputEnds.NONE, 5, 9, resultFiles));
  }

  private GuestState exitDuringShutdown(MoveMode moveMode, Exit exit) {
    startTask(JobFixtures.job().moveMode(moveMode).spec());
    handle(new HostInput.EvictAll(InterruptionReasons.HOST_SHUTDOWN));
    handle(new HostInput.WorkloadExited(ID, 1, exit, OutputEnds.NONE, 9, true));
    return host.reportEntries(HOME).getFirst().state();
  }

  @Test
  void zeroExitCausedByShutdownIsInterruption() {
    Exit exit = ExitClassifier.forReport(Exit.code(0), false, InterruptionReasons.HOST_SHUTDOWN);
    assertThat(exitDuringShutdown(MoveMode.NEVER, exit)).isInstanceOf(GuestState.Left.class);
  }

  @Test
  void exitJustBeforeShutdownIsCompletion() {
    Exit exit = ExitClassifier.forReport(Exit.code(0), true, InterruptionReasons.HOST_SHUTDOWN);
    assertThat(exitDuringShutdown(MoveMode.NEVER, exit))
        .isEqualTo(new GuestState.Ended(Exit.code(0), OutputEnds.NONE, 5, 9));
  }

  @Test
  void exitDuringShutdownCheckpointIsInterruption() {
    Exit exit = Exit.code(0).because(Exit.NOT_SAVED);
    assertThat(exitDuringShutdown(MoveMode.CHECKPOINT, exit)).isInstanceOf(GuestState.Left.class);
  }
}
