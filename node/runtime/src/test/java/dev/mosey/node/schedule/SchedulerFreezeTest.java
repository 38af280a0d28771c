package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a node that freezes tasks above a load of 2 and accepts work again below a load of 1. */
class SchedulerFreezeTest {
  @TempDir private Path directory;
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory, new FreezeRules(2, 1, 1, 0, 5_000, 0)).start();
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private List<ProcessHost.Command> drainFreezeCommands() {
    return fixture.drainHostCommands().stream()
        .filter(ProcessHost.Freeze.class::isInstance)
        .toList();
  }

  private int enqueueAndCountPlacements() {
    QueueHead head =
        new QueueHead(
            new JobId(ALPHA, 9),
            GuestSamples.spec(MoveMode.NEVER, Resources.of(1, 1)),
            List.of(new Run(0, 4)),
            5,
            50,
            0,
            0,
            Set.of());
    fixture.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 5, Set.of()));
    return fixture.drainPlacements().stream().mapToInt(Assignment::size).sum();
  }

  @Test
  void freezesOneTaskAtATimeAndAcceptsWorkOnlyBelowLowThreshold() {
    fixture.withMembers(3, 3, 3);
    fixture.publishGuests(GuestSamples.running(3, 5, SchedulerFixture.WALL_START_MILLIS));
    fixture.advanceTime(1_200);
    assertThat(drainFreezeCommands())
        .containsExactly(new ProcessHost.Freeze(GuestSamples.id(1), FrozenBy.LOAD));
    fixture.advanceTime(3_000);
    assertThat(drainFreezeCommands())
        .as("waits for the load to reflect the first freeze")
        .isEmpty();
    fixture.advanceTime(3_000);
    assertThat(drainFreezeCommands()).hasSize(1);
    assertThat(enqueueAndCountPlacements()).isZero();

    fixture.publishLoads(1.5, 3, 3);
    fixture.advanceTime(3_000);
    assertThat(drainFreezeCommands()).isEmpty();
    assertThat(enqueueAndCountPlacements()).as("nothing changes between the thresholds").isZero();

    fixture.publishLoads(0.9, 3, 3);
    fixture.advanceTime(1_200); // no periodic capacity offer is due in this interval
    assertThat(enqueueAndCountPlacements())
        .as("a second task would exceed the high threshold")
        .isEqualTo(1);
  }

  @Test
  void doesNotFreezeTasksThatCannotCheckpoint() {
    fixture.withMembers(3, 3, 3);
    fixture.publishGuests(
        GuestSamples.of(
            List.of(
                GuestSamples.guest(
                    1, GuestActivity.RUNNING, MoveMode.NEVER, SchedulerFixture.WALL_START_MILLIS),
                GuestSamples.guest(
                    2,
                    GuestActivity.RUNNING,
                    MoveMode.RESTART,
                    SchedulerFixture.WALL_START_MILLIS)),
            5));
    fixture.advanceTime(3_000);
    assertThat(drainFreezeCommands()).isEmpty();
  }
}
