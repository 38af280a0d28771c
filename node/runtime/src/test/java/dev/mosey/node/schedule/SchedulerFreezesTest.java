package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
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
class SchedulerFreezesTest {
  @TempDir private Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory, new FreezeRules(2, 1, 1, 0, 5_000, 0)).start();
  }

  @AfterEach
  void stop() {
    bench.close();
  }

  private List<ProcessHost.Command> frozen() {
    return bench.host().stream().filter(ProcessHost.Freeze.class::isInstance).toList();
  }

  private int placedHere() {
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
    bench.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 5, Set.of()));
    return bench.placed().stream().mapToInt(Assignment::size).sum();
  }

  @Test
  void freezesOneAfterTheOtherAndTakesNoWorkBeforeItsLoadIsBelowTheLowerMark() {
    bench.members(3, 3, 3);
    bench.guests(GuestSamples.running(3, 5, SchedulerFixture.WALL));
    bench.pass(1_200);
    assertThat(frozen()).containsExactly(new ProcessHost.Freeze(GuestSamples.id(1), FrozenBy.LOAD));
    bench.pass(3_000);
    assertThat(frozen()).as("waits for the load to reflect the first freeze").isEmpty();
    bench.pass(3_000);
    assertThat(frozen()).hasSize(1);
    assertThat(placedHere()).isZero();

    bench.loads(1.5, 3, 3);
    bench.pass(3_000);
    assertThat(frozen()).isEmpty();
    assertThat(placedHere()).as("nothing changes between the thresholds").isZero();

    bench.loads(0.9, 3, 3);
    bench.pass(1_200); // no periodic capacity offer is due in this interval
    assertThat(placedHere()).as("a second task would exceed the high threshold").isEqualTo(1);
  }

  @Test
  void leavesAloneWhatCanNotBePacked() {
    bench.members(3, 3, 3);
    bench.guests(
        GuestSamples.of(
            List.of(
                GuestSamples.guest(1, Phase.RUNNING, MoveMode.NEVER, SchedulerFixture.WALL),
                GuestSamples.guest(2, Phase.RUNNING, MoveMode.RESTART, SchedulerFixture.WALL)),
            5));
    bench.pass(3_000);
    assertThat(frozen()).isEmpty();
  }
}
