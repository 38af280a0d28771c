package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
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
class SchedulerOwnerActivityTest {
  private static final long MINUTE_MILLIS = 60_000;
  private static final GuestAdmission.Rules RULES =
      new GuestAdmission.Rules(15 * MINUTE_MILLIS, GuestHours.ALWAYS, 0, 10_000);

  @TempDir Path directory;
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture =
        new SchedulerFixture(directory, FreezeRules.NEVER, RULES).start().withMembers(1, 0, 0);
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private void reportKeyboardActivity(long millisAgo) {
    fixture.scheduler.tell(new Scheduler.IdleTimeSampled(millisAgo));
  }

  private int slotsOfferedTo(NodeName home) {
    fixture.drainSentMessages();
    fixture.probeFrom(home);
    return fixture.drainSentMessages().stream()
        .filter(outgoing -> outgoing.to().equals(home))
        .map(outgoing -> (Invitation) outgoing.message())
        .mapToInt(Invitation::slots)
        .max()
        .orElse(0);
  }

  private static GuestView guest(NodeName home, int number, MoveMode moveMode) {
    return new GuestView(
        new ProcessId(home, number, ProcessId.SINGLE),
        1,
        GuestSamples.spec(moveMode, Resources.NONE),
        home.equals(ALPHA) ? GuestActivity.RUNNING : GuestActivity.SUSPENDED,
        SchedulerFixture.WALL_START_MILLIS - MINUTE_MILLIS,
        GuestSamples.using(0),
        1 << 20,
        1 << 16);
  }

  @Test
  void acceptsGuestsOnlyWhileOwnerIsIdle() {
    assertThat(fixture.drainHostCommands()).contains(new ProcessHost.OwnerActivityChanged(true));
    fixture.publishGuests(GuestSamples.of(List.of(), 5));
    assertThat(slotsOfferedTo(BETA)).as("owner activity is not known yet").isZero();
    reportKeyboardActivity(20 * MINUTE_MILLIS);
    assertThat(fixture.drainHostCommands())
        .contains(
            new ProcessHost.OwnerActivityChanged(false), new ProcessHost.ModeChanged(Mode.OPEN));
    assertThat(slotsOfferedTo(BETA)).isEqualTo(5);
    fixture.drainModes();
    reportKeyboardActivity(0);
    assertThat(fixture.drainHostCommands())
        .contains(
            new ProcessHost.OwnerActivityChanged(true), new ProcessHost.ModeChanged(Mode.IN_USE));
    assertThat(fixture.drainModes()).containsExactly(Mode.IN_USE);
    assertThat(slotsOfferedTo(BETA)).isZero();
  }

  @Test
  void evictsOnlyCheckpointableGuestsAfterGracePeriod() {
    fixture.publishGuests(
        GuestSamples.of(
            List.of(
                guest(BETA, 1, MoveMode.CHECKPOINT),
                guest(BETA, 2, MoveMode.NEVER),
                guest(BETA, 3, MoveMode.RESTART),
                guest(ALPHA, 4, MoveMode.CHECKPOINT)),
            5));
    reportKeyboardActivity(0);
    fixture.advanceTime(9_000);
    assertThat(fixture.drainMoves()).isEmpty();
    fixture.publishLoads(1, 0, 0);
    fixture.advanceTime(3_000);
    assertThat(fixture.drainMoves())
        .extracting(move -> move.id() + " " + move.reason())
        .containsExactly("beta.1 owner");
  }
}
