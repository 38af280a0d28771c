package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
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
class PartitionDetectionTest {
  private static final long LEASE_MILLIS = 10_000;
  private static final long TICK_MILLIS = 250;
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private long nowMillis = 1_000_000;

  private void handle(HostInput input) {
    host.handle(input, new ClockReading(nowMillis + 1_000_000_000, nowMillis));
  }

  @BeforeEach
  void startTask() {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = JobFixtures.job().moveMode(MoveMode.NEVER).spec();
    Order.Start start = new Order.Start(ID, 1, null, 0, LEASE_MILLIS, null);
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, 1, BETA, 1, List.of(start), Map.of(1L, spec))));
    handle(new HostInput.WorkloadStarted(ID, 1, nowMillis));
  }

  private void tickFor(long durationMillis) {
    for (long endMillis = nowMillis + durationMillis;
        nowMillis < endMillis;
        nowMillis += TICK_MILLIS) {
      handle(new HostInput.Tick());
    }
  }

  /** Simulates the workload's exit and returns the state reported to the home. */
  private GuestState.Left exitAndReport() {
    handle(new HostInput.WorkloadExited(ID, 1, Exit.signal(9), OutputEnds.NONE, nowMillis, true));
    return (GuestState.Left) host.reportEntries(HOME).getFirst().state();
  }

  @Test
  void leaseExpiryOnResponsiveHostIsPartition() {
    tickFor(LEASE_MILLIS + TICK_MILLIS);
    assertThat(exitAndReport().cutOff()).isTrue();
  }

  @Test
  void leaseExpiryDuringStallIsNotPartition() {
    tickFor(LEASE_MILLIS / 2);
    nowMillis += 2 * LEASE_MILLIS;
    handle(new HostInput.Tick());
    assertThat(exitAndReport().cutOff()).isFalse();
  }

  @Test
  void keeperKillDuringStallIsNotPartition() {
    tickFor(LEASE_MILLIS / 2);
    nowMillis += 2 * LEASE_MILLIS;
    handle(
        new HostInput.WorkloadLost(ID, 1, InterruptionReasons.LEASE_NOT_RENEWED, OutputEnds.NONE));
    assertThat(exitAndReport().cutOff()).isFalse();
  }

  @Test
  void earlierStallDoesNotMaskPartition() {
    nowMillis += LEASE_MILLIS * 6 / 10;
    tickFor(LEASE_MILLIS);
    assertThat(exitAndReport().cutOff()).isTrue();
  }

  @Test
  void keeperFailureIsNotPartition() {
    tickFor(LEASE_MILLIS / 2);
    handle(
        new HostInput.WorkloadLost(
            ID, 1, InterruptionReasons.processLost("the keeper died"), OutputEnds.NONE));
    assertThat(exitAndReport().cutOff()).isFalse();
  }
}
