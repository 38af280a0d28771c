package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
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
class RestartMigrationTest {
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final long LEASE_MILLIS = 10_000;
  private static final GuestState RUNNING_STATE = new GuestState.Running(7, null);

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private long ordersSeq;
  private long nowMillis = 1_000_000;

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(host.handle(input, new ClockReading(1_000_000_000 + nowMillis, nowMillis)));
  }

  private void sendOrder(Order order) {
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = JobFixtures.job().moveMode(MoveMode.RESTART).spec();
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, ++ordersSeq, BETA, 1, List.of(order), Map.of(1L, spec))));
  }

  private void acknowledgeImage(HostId target) {
    handle(new HostInput.ImageTakenReceived(new ImageTaken(ID, 1, 1, target, null)));
  }

  private void exitWorkload(Exit exit) {
    handle(new HostInput.WorkloadExited(ID, 1, exit, OutputEnds.NONE, 10, true));
  }

  private GuestState reportedState() {
    return host.reportEntries(HOME).getFirst().state();
  }

  @BeforeEach
  void pauseForMigration() {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    sendOrder(new Order.Start(ID, 1, null, 0, LEASE_MILLIS, null));
    handle(new HostInput.WorkloadStarted(ID, 1, 7));
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    handle(new HostInput.WorkloadPaused(ID, 1, null, OutputEnds.NONE, 9));
  }

  @Test
  void requestsCommitOnlyAfterWorkloadExits() {
    acknowledgeImage(GAMMA);
    assertThat(effects).anyMatch(HostEffect.KillWorkload.class::isInstance);
    assertThat(reportedState()).isEqualTo(RUNNING_STATE);
    exitWorkload(Exit.signal(9));
    assertThat(effects).contains(new HostEffect.ReportSoon(HOME, /* slackMillis= */ 0));
    assertThat(reportedState())
        .isEqualTo(
            new GuestState.AsksToMove(
                1, GAMMA, null, OutputEnds.NONE, "hand", 0, 9, 1_000_000_000 + nowMillis - 9));
  }

  @Test
  void returnsTaskToHomeWhenMigrationIsAborted() {
    acknowledgeImage(GAMMA);
    exitWorkload(Exit.signal(9));
    sendOrder(new Order.MoveAborted(ID, 1, 1, "gamma was restarted"));
    // Reported as Refused, because Left would mark an at-most-once task as lost.
    assertThat(reportedState())
        .isEqualTo(new GuestState.Refused(RefusalCode.STOPPED, "gamma was restarted"));
  }

  @Test
  void exitBeforePauseCancelsMigration() {
    acknowledgeImage(GAMMA);
    exitWorkload(Exit.code(3).because("moves to gamma"));
    assertThat(reportedState())
        .isEqualTo(new GuestState.Ended(Exit.code(3), OutputEnds.NONE, 7, 10));
    assertThat(effects).contains(new HostEffect.Send(GAMMA.node(), new OfferWithdrawn(ID, 1, 1)));
  }

  @Test
  void resumesWhenTargetHasRestarted() {
    acknowledgeImage(new HostId(GAMMA.node(), 2));
    assertThat(effects).contains(new HostEffect.ResumeWorkload(ID, 1));
    assertThat(host.guest(ID, 1).phase()).isEqualTo(Phase.RUNNING);
  }

  @Test
  void waitsForUnkillableWorkloadUntilLeaseExpires() {
    acknowledgeImage(GAMMA);
    nowMillis += LEASE_MILLIS;
    handle(new HostInput.Tick());
    assertThat(host.guest(ID, 1).phase()).isEqualTo(Phase.LEFT);
    assertThat(reportedState()).isEqualTo(RUNNING_STATE);
    nowMillis += 1_000;
    handle(new HostInput.Tick());
    assertThat(reportedState()).isInstanceOf(GuestState.Left.class);
  }

  @Test
  void acceptsCancelWhileKillingWorkload() {
    acknowledgeImage(GAMMA);
    sendOrder(new Order.Stop(ID, 1, 1_000, "cancelled"));
    assertThat(reportedState()).isEqualTo(RUNNING_STATE);
    exitWorkload(Exit.signal(9));
    assertThat(reportedState()).isInstanceOf(GuestState.Ended.class);
  }
}
