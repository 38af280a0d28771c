package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.home.HomeSamples;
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
class HostHandOverTest {
  private static final HostId BETA = HomeSamples.BETA;
  private static final HostId GAMMA = HomeSamples.GAMMA;
  private static final BooksId BOOKS = new BooksId(HOME, "store", 1, 1);
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final ClockReading NOW = new ClockReading(1_000_000, 1_000_000);

  private final HostMachine guests =
      new HostMachine(BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(guests.handle(input, NOW));
  }

  private void runs(JobSpec spec) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    long seq = report(effects).seq();
    Orders.Order start = new Orders.Order.Start(ID, 1, null, 0, 10_000, null, false);
    handle(
        new HostInput.OrdersIn(new Orders(BOOKS, 1, BETA, seq, List.of(start), Map.of(1L, spec))));
    handle(new HostInput.BodyStarted(ID, 1, 5));
  }

  private static Report report(List<HostEffect> effects) {
    return effects.stream()
        .filter(HostEffect.Send.class::isInstance)
        .map(effect -> ((HostEffect.Send) effect).message())
        .filter(Report.class::isInstance)
        .map(Report.class::cast)
        .findFirst()
        .orElseThrow();
  }

  private boolean has(Class<? extends HostEffect> type) {
    return effects.stream().anyMatch(type::isInstance);
  }

  private static HostMachine successor(HostMachine before) {
    return new HostMachine(
        new HostId(before.self().node(), before.self().session() + 1),
        GuestsSettings.USUAL,
        SafetyRules.SAFE,
        List.of(),
        List.of(BOOKS),
        before.carried());
  }

  @Test
  void whatRunsGoesOnUnderTheNextDaemonAndTheHomeIsToldOfWhichSession() {
    runs(HomeSamples.job().spec());
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(guests.isReadyToHandOver()).isTrue();
    assertThat(has(HostEffect.KillBody.class)).isFalse();
    HostMachine next = successor(guests);
    Report report = report(next.handle(new HostInput.Tick(), NOW));
    assertThat(report.host().session()).isEqualTo(BETA.session() + 1);
    assertThat(report.continues()).isEqualTo(BETA.session());
    assertThat(report.guests())
        .singleElement()
        .satisfies(guest -> assertThat(guest.state()).isInstanceOf(GuestState.Running.class));
    assertThat(next.freeSlots()).isZero();
  }

  @Test
  void whoIsHandedOnTwiceIsStillOfTheFirstSession() {
    runs(HomeSamples.job().spec());
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    HostMachine second = successor(guests);
    second.handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART), NOW);
    Report report = report(successor(second).handle(new HostInput.Tick(), NOW));
    assertThat(report.host().session()).isEqualTo(BETA.session() + 2);
    assertThat(report.continues()).isEqualTo(BETA.session());
  }

  @Test
  void movesThatWereNotAskedForAreGivenUpAndNoneBegins() {
    runs(HomeSamples.job().spec());
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(guests.isReadyToHandOver()).isTrue();
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    assertThat(effects)
        .singleElement()
        .isInstanceOfSatisfying(
            HostEffect.MoveOver.class, over -> assertThat(over.failed()).contains("is restarting"));
  }

  @Test
  void whoseHomeIsAskedToMoveItIsWaitedFor() {
    runs(HomeSamples.job().move(MoveMode.RESTART).spec());
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.OfferAnswerIn(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    handle(new HostInput.BodyPaused(ID, 1, null, OutputEnds.NONE, 7));
    handle(new HostInput.ImageTakenIn(new ImageTaken(ID, 1, 1, GAMMA, null)));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    handle(new HostInput.BodyEnded(ID, 1, Exit.signal(9), OutputEnds.NONE, 9, true));
    assertThat(guests.isReadyToHandOver()).as("a pending commit cannot be handed over").isFalse();
    Orders.Order moved = new Orders.Order.Moved(ID, 1, 1);
    handle(new HostInput.OrdersIn(new Orders(BOOKS, 2, BETA, 1, List.of(moved), Map.of())));
    assertThat(guests.isReadyToHandOver()).isTrue();
  }

  @Test
  void aProgramThatLivesWithItsDaemonIsPackedFirst() {
    runs(HomeSamples.job().kind(Kind.JAVA).spec());
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(guests.isReadyToHandOver()).isFalse();
    assertThat(has(HostEffect.PauseBody.class)).isTrue();
    handle(new HostInput.BodyPaused(ID, 1, HomeSamples.image(1, BETA.node()), OutputEnds.NONE, 7));
    handle(new HostInput.BodyEnded(ID, 1, Exit.signal(9), OutputEnds.NONE, 9, true));
    assertThat(guests.isReadyToHandOver()).isTrue();
    assertThat(guests.carried().guests()).isEmpty();
  }

  @Test
  void whatWasAskedToEndIsHandedOverAsWell() {
    runs(HomeSamples.job().spec());
    Orders.Order stop = new Orders.Order.Stop(ID, 1, 1_000, "cancelled");
    handle(new HostInput.OrdersIn(new Orders(BOOKS, 2, BETA, 1, List.of(stop), Map.of())));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    assertThat(guests.isReadyToHandOver()).isTrue();
    assertThat(guests.carried().guests())
        .singleElement()
        .satisfies(guest -> assertThat(guest.phase()).isEqualTo(Guest.Phase.STOPPING));
  }

  @Test
  void whatEndsUnderTheNextDaemonNamesTheFilesThatItLeavesAndNoCheckpoint() {
    runs(HomeSamples.job().spec());
    handle(new HostInput.BodyCheckpointed(ID, 1, HomeSamples.image(1, BETA.node())));
    handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART));
    HostMachine next = successor(guests);
    Image files = HomeSamples.image(2, BETA.node());
    next.handle(new HostInput.BodyEnded(ID, 1, Exit.code(0), OutputEnds.NONE, 9, true, files), NOW);
    assertThat(report(next.handle(new HostInput.ReportDue(HOME), NOW)).guests())
        .singleElement()
        .extracting(Report.Guest::state)
        .isEqualTo(new GuestState.Ended(Exit.code(0), OutputEnds.NONE, 5, 9, files));
  }

  private GuestState endsWhileItsHostIsShutDown(MoveMode move, Exit exit) {
    runs(HomeSamples.job().move(move).spec());
    handle(new HostInput.LeaveAll(InterruptionReasons.HOST_SHUTDOWN));
    handle(new HostInput.BodyEnded(ID, 1, exit, OutputEnds.NONE, 9, true));
    return guests.reported(HOME).getFirst().state();
  }

  @Test
  void whoEndsTidilyBecauseItsHostIsShutDownHasNotDoneItsWork() {
    Exit exit = ExitClassifier.said(Exit.code(0), false, InterruptionReasons.HOST_SHUTDOWN);
    assertThat(endsWhileItsHostIsShutDown(MoveMode.NEVER, exit))
        .isInstanceOf(GuestState.Left.class);
  }

  @Test
  void whoHadEndedJustBeforeItsHostWasShutDownHasDoneItsWork() {
    Exit exit = ExitClassifier.said(Exit.code(0), true, InterruptionReasons.HOST_SHUTDOWN);
    assertThat(endsWhileItsHostIsShutDown(MoveMode.NEVER, exit))
        .isEqualTo(new GuestState.Ended(Exit.code(0), OutputEnds.NONE, 5, 9));
  }

  @Test
  void whoIsAskedToSaveItselfForAShutdownAndEndsInsteadRunsAgain() {
    Exit exit = Exit.code(0).because(Exit.NOT_SAVED);
    assertThat(endsWhileItsHostIsShutDown(MoveMode.CHECKPOINT, exit))
        .isInstanceOf(GuestState.Left.class);
  }
}
