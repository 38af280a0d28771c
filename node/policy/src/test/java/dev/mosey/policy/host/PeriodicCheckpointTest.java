package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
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
  private static final long EVERY = 60_000;
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);

  private final HostMachine guests =
      new HostMachine(BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private long millis = 1_000_000;

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(guests.handle(input, new ClockReading(millis + 1_000_000_000, millis)));
  }

  private void runs(MoveMode move, long every) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = HomeSamples.job().move(move).checkpointEvery(every).spec();
    // The lease is unbounded, so it cannot expire during the test.
    Order.Start start = new Order.Start(ID, 1, null, 0, 0, null);
    handle(new HostInput.OrdersIn(new Orders(books, 1, BETA, 1, List.of(start), Map.of(1L, spec))));
    handle(new HostInput.BodyStarted(ID, 1, millis));
  }

  private boolean isAskedAfter(long length) {
    millis += length;
    handle(new HostInput.Tick());
    return effects.contains(new HostEffect.PauseBody(ID, 1));
  }

  private Phase phase() {
    return guests.guest(ID, 1).phase();
  }

  @Test
  void itIsAskedEveryTimeGoesOnAndReportsWhatItSaved() {
    runs(MoveMode.CHECKPOINT, EVERY);
    for (int i = 1; i <= 3; i++) {
      assertThat(isAskedAfter(EVERY - 1)).isFalse();
      assertThat(isAskedAfter(1)).isTrue();
      assertThat(isAskedAfter(1)).as("requested only once").isFalse();
      Image image = HomeSamples.image(i, BETA.node());
      handle(new HostInput.BodyPaused(ID, 1, image, OutputEnds.NONE, millis));
      assertThat(effects).contains(new HostEffect.ResumeBody(ID, 1));
      assertThat(phase()).isEqualTo(Phase.RUNNING);
      assertThat(guests.reported(HOME).getFirst().state())
          .isInstanceOfSatisfying(
              GuestState.Running.class, state -> assertThat(state.checkpoint()).isEqualTo(image));
      millis -= 1;
    }
  }

  @Test
  void whoFailsToSaveIsAskedAgainNextTime() {
    runs(MoveMode.CHECKPOINT, EVERY);
    assertThat(isAskedAfter(EVERY)).isTrue();
    handle(new HostInput.BodyPauseFailed(ID, 1, "it did not save in time"));
    assertThat(phase()).isEqualTo(Phase.RUNNING);
    assertThat(isAskedAfter(EVERY - 1)).isFalse();
    assertThat(isAskedAfter(1)).isTrue();
  }

  @Test
  void whoDoesNotWantItIsNotAsked() {
    runs(MoveMode.CHECKPOINT, 0);
    assertThat(isAskedAfter(1_000 * EVERY)).isFalse();
  }

  @Test
  void aLiveProgramIsNotStoppedForIt() {
    runs(MoveMode.LIVE, EVERY);
    assertThat(isAskedAfter(2 * EVERY)).isFalse();
  }
}
