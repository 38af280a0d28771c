package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A host reports whether a lease expired because of a network partition or because the host itself
 * stalled.
 */
class CutOffTest {
  private static final long LEASE = 10_000;
  private static final long TICK = 250;
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);

  private final HostMachine guests =
      new HostMachine(BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  private long millis = 1_000_000;

  private void handle(HostInput input) {
    guests.handle(input, new ClockReading(millis + 1_000_000_000, millis));
  }

  @BeforeEach
  void runs() {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = HomeSamples.job().move(MoveMode.NEVER).spec();
    Order.Start start = new Order.Start(ID, 1, null, 0, LEASE, null);
    handle(new HostInput.OrdersIn(new Orders(books, 1, BETA, 1, List.of(start), Map.of(1L, spec))));
    handle(new HostInput.BodyStarted(ID, 1, millis));
  }

  private void ticksFor(long length) {
    for (long end = millis + length; millis < end; millis += TICK) {
      handle(new HostInput.Tick());
    }
  }

  /** Simulates the workload's exit and returns the state reported to the home. */
  private GuestState.Left left() {
    handle(new HostInput.BodyEnded(ID, 1, Exit.signal(9), OutputEnds.NONE, millis, true));
    return (GuestState.Left) guests.reported(HOME).getFirst().state();
  }

  @Test
  void aLeaseThatLapsesWhileTheHostIsAwakeWasCutOff() {
    ticksFor(LEASE + TICK);
    assertThat(left().cutOff()).isTrue();
  }

  @Test
  void aLeaseThatLapsesWhileTheHostStandsStillWasNot() {
    ticksFor(LEASE / 2);
    millis += 2 * LEASE;
    handle(new HostInput.Tick());
    assertThat(left().cutOff()).isFalse();
  }

  @Test
  void norIsItWhenTheKeepersWordComesFirstAfterTheStandstill() {
    ticksFor(LEASE / 2);
    millis += 2 * LEASE;
    handle(new HostInput.BodyLost(ID, 1, InterruptionReasons.LEASE_NOT_RENEWED, OutputEnds.NONE));
    assertThat(left().cutOff()).isFalse();
  }

  @Test
  void aStandstillThatWasOverInTimeExcusesNothing() {
    millis += LEASE * 6 / 10;
    ticksFor(LEASE);
    assertThat(left().cutOff()).isTrue();
  }

  @Test
  void whoLeavesForAnotherReasonWasNotCutOff() {
    ticksFor(LEASE / 2);
    handle(
        new HostInput.BodyLost(
            ID, 1, InterruptionReasons.processLost("the keeper died"), OutputEnds.NONE));
    assertThat(left().cutOff()).isFalse();
  }
}
