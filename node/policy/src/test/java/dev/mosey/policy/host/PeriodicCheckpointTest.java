package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.host.Guest.Phase;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests that the host requests application checkpoints at the job's configured interval. */
class PeriodicCheckpointTest {
  private static final long INTERVAL_MILLIS = 60_000;
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private long nowMillis = 1_000_000;

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(host.handle(input, new ClockReading(nowMillis + 1_000_000_000, nowMillis)));
  }

  private void startTask(MoveMode moveMode, long intervalMillis) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = JobFixtures.job().moveMode(moveMode).checkpointEvery(intervalMillis).spec();
    // The lease is unbounded, so it cannot expire during the test.
    Order.Start start = new Order.Start(ID, 1, null, 0, 0, null);
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, 1, BETA, 1, List.of(start), Map.of(1L, spec))));
    handle(new HostInput.WorkloadStarted(ID, 1, nowMillis));
  }

  private boolean isCheckpointRequestedAfter(long delayMillis) {
    nowMillis += delayMillis;
    handle(new HostInput.Tick());
    return effects.contains(new HostEffect.PauseWorkload(ID, 1));
  }

  private Phase phase() {
    return host.guest(ID, 1).phase();
  }

  @Test
  void checkpointsResumesAndReportsEveryInterval() {
    startTask(MoveMode.CHECKPOINT, INTERVAL_MILLIS);
    for (int i = 1; i <= 3; i++) {
      assertThat(isCheckpointRequestedAfter(INTERVAL_MILLIS - 1)).isFalse();
      assertThat(isCheckpointRequestedAfter(1)).isTrue();
      assertThat(isCheckpointRequestedAfter(1)).as("requested only once").isFalse();
      Image image = JobFixtures.image(i, BETA.node());
      handle(new HostInput.WorkloadPaused(ID, 1, image, OutputEnds.NONE, nowMillis));
      assertThat(effects).contains(new HostEffect.ResumeWorkload(ID, 1));
      assertThat(phase()).isEqualTo(Phase.RUNNING);
      assertThat(host.reportEntries(HOME).getFirst().state())
          .isInstanceOfSatisfying(
              GuestState.Running.class, state -> assertThat(state.checkpoint()).isEqualTo(image));
      nowMillis -= 1;
    }
  }

  @Test
  void retriesFailedCheckpointAtNextInterval() {
    startTask(MoveMode.CHECKPOINT, INTERVAL_MILLIS);
    assertThat(isCheckpointRequestedAfter(INTERVAL_MILLIS)).isTrue();
    handle(new HostInput.WorkloadPauseFailed(ID, 1, "it did not save in time"));
    assertThat(phase()).isEqualTo(Phase.RUNNING);
    assertThat(isCheckpointRequestedAfter(INTERVAL_MILLIS - 1)).isFalse();
    assertThat(isCheckpointRequestedAfter(1)).isTrue();
  }

  @Test
  void zeroIntervalDisablesCheckpoints() {
    startTask(MoveMode.CHECKPOINT, 0);
    assertThat(isCheckpointRequestedAfter(1_000 * INTERVAL_MILLIS)).isFalse();
  }

  @Test
  void doesNotPauseLiveMigratableTask() {
    startTask(MoveMode.LIVE, INTERVAL_MILLIS);
    assertThat(isCheckpointRequestedAfter(2 * INTERVAL_MILLIS)).isFalse();
  }
}
