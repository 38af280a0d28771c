package dev.mosey.policy.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how a host lends the cores of a task that waits for its home. */
class BlockedGuestsTest {
  private static final ProcessId ID = new ProcessId(JobFixtures.HOME, 1, ProcessId.SINGLE);
  private static final long LEASE_MILLIS = 600_000;

  private final HostMachine host =
      new HostMachine(
          JobFixtures.BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private long nowMillis = 1_000_000;
  private long seq;

  @BeforeEach
  void startTask() {
    handle(
        new HostInput.CapacityChanged(new Capacity(Resources.of(2, 1000), 1), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(JobFixtures.HOME));
    receiveOrders();
    handle(new HostInput.WorkloadStarted(ID, 1, nowMillis));
    passSeconds(1, false);
  }

  private void handle(HostInput input) {
    host.handle(input, new ClockReading(nowMillis, nowMillis));
  }

  private void receiveOrders() {
    handle(
        new HostInput.OrdersReceived(
            new Orders(
                new BooksId(JobFixtures.HOME, "store", 1, 1),
                ++seq,
                JobFixtures.BETA,
                1,
                List.of(new Order.Start(ID, 1, null, 0, LEASE_MILLIS, null)),
                Map.of(1L, JobFixtures.job().resources(Resources.of(2, 600)).spec()))));
  }

  private void passSeconds(int seconds, boolean isWaiting) {
    for (int i = 0; i < seconds; i++) {
      nowMillis += 1_000;
      handle(new HostInput.UsageSampled(ID, 1, 0, 0, null, 0, CpuUsage.NONE, isWaiting));
      handle(new HostInput.Tick());
    }
  }

  @Test
  void lendsSlotAndCoresButNotMemoryUntilHomeReturns() {
    passSeconds(9, true);
    assertThat(host.freeSlots()).isZero();
    passSeconds(1, true);
    assertThat(host.freeSlots()).isOne();
    assertThat(host.freeResources()).isEqualTo(Resources.of(2, 400));
    receiveOrders();
    assertThat(host.freeSlots()).isZero();
    assertThat(host.freeResources().cores()).isZero();
  }

  @Test
  void workingTaskOfAbsentHomeKeepsItsSlot() {
    passSeconds(30, false);
    assertThat(host.freeSlots()).isZero();
  }

  @Test
  void waitingTaskOfReachableHomeKeepsItsSlot() {
    for (int i = 0; i < 30; i++) {
      receiveOrders();
      passSeconds(1, true);
    }
    assertThat(host.freeSlots()).isZero();
  }

  @Test
  void exitOfBlockedTaskFreesItsCoresOnce() {
    passSeconds(10, true);
    handle(new HostInput.WorkloadExited(ID, 1, Exit.code(0), OutputEnds.NONE, nowMillis, true));
    assertThat(host.freeSlots()).isOne();
    assertThat(host.freeResources()).isEqualTo(Resources.of(2, 1000));
  }
}
