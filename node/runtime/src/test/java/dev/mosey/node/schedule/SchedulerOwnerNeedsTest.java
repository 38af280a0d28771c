package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.policy.owner.GuestHours;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Invitation;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a node that accepts guests only while its owner is inactive. */
class SchedulerOwnerNeedsTest {
  private static final long MINUTE = 60_000;
  private static final GuestAdmission.Rules RULES =
      new GuestAdmission.Rules(15 * MINUTE, GuestHours.ALWAYS, 0, 10_000);

  @TempDir Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory, FreezeRules.NEVER, RULES).start().members(1, 0, 0);
  }

  @AfterEach
  void stop() {
    bench.close();
  }

  private void touched(long millisAgo) {
    bench.scheduler.tell(new Scheduler.KeyboardSeen(millisAgo));
  }

  private int slotsOfferedTo(NodeName home) {
    bench.sent();
    bench.enquire(home);
    return bench.sent().stream()
        .filter(sent -> sent.to().equals(home))
        .map(sent -> (Invitation) sent.message())
        .mapToInt(Invitation::slots)
        .max()
        .orElse(0);
  }

  private static GuestView guest(NodeName home, int number, MoveMode move) {
    return new GuestView(
        new ProcessId(home, number, ProcessId.SINGLE),
        1,
        GuestSamples.spec(move, Resources.NONE),
        home.equals(ALPHA) ? Phase.RUNNING : Phase.RESTING,
        SchedulerFixture.WALL - MINUTE,
        0,
        1 << 20,
        1 << 16);
  }

  @Test
  void othersAreLetInWhileNobodyTouchesIt() {
    assertThat(bench.host()).contains(new ProcessHost.OwnerNeeds(true));
    bench.guests(GuestSamples.of(List.of(), 5));
    assertThat(slotsOfferedTo(BETA)).as("owner activity is not known yet").isZero();
    touched(20 * MINUTE);
    assertThat(bench.host())
        .contains(new ProcessHost.OwnerNeeds(false), new ProcessHost.ModeChanged(Mode.OPEN));
    assertThat(slotsOfferedTo(BETA)).isEqualTo(5);
    bench.modes();
    touched(0);
    assertThat(bench.host())
        .contains(new ProcessHost.OwnerNeeds(true), new ProcessHost.ModeChanged(Mode.IN_USE));
    assertThat(bench.modes()).containsExactly(Mode.IN_USE);
    assertThat(slotsOfferedTo(BETA)).isZero();
  }

  @Test
  void whatLosesNothingLeavesAfterAWhileAndOnlyThat() {
    bench.guests(
        GuestSamples.of(
            List.of(
                guest(BETA, 1, MoveMode.CHECKPOINT),
                guest(BETA, 2, MoveMode.NEVER),
                guest(BETA, 3, MoveMode.RESTART),
                guest(ALPHA, 4, MoveMode.CHECKPOINT)),
            5));
    touched(0);
    bench.pass(9_000);
    assertThat(bench.moves()).isEmpty();
    bench.loads(1, 0, 0);
    bench.pass(3_000);
    assertThat(bench.moves())
        .extracting(move -> move.id() + " " + move.reason())
        .containsExactly("beta.1 owner");
  }
}
