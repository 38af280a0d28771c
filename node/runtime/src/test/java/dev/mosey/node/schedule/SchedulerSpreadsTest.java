package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests spreading jobs that start immediately regardless of load, as {@code mosrun} jobs do. */
class SchedulerSpreadsTest {
  private static final long STARTS_NOW = Long.MIN_VALUE / 2;

  @TempDir private Path directory;
  private SchedulerFixture bench;
  private final Map<NodeName, Integer> counts = new HashMap<>();

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    bench.close();
  }

  private void mosrun(int job) {
    QueueHead head =
        new QueueHead(
            new JobId(ALPHA, job),
            GuestSamples.spec(MoveMode.NEVER, Resources.NONE),
            List.of(Run.of(0)),
            1,
            0,
            STARTS_NOW + job,
            0,
            Set.of());
    bench.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 1, Set.of()));
    for (Assignment assignment : bench.placed()) {
      counts.merge(assignment.host().node(), assignment.size(), Integer::sum);
    }
  }

  @Test
  void sixGoEvenlyToThreeIdleNodesThoughNoneHasReportedAnyYet() {
    bench.slots(2).members(0, 0, 0);
    for (int job = 1; job <= 6; job++) {
      mosrun(job);
    }
    assertThat(counts).isEqualTo(Map.of(ALPHA, 2, BETA, 2, GAMMA, 2));
  }

  @Test
  void whatThisNodeHasAcceptedCountsOnceWhetherItsLoadSaysSoOrNot() {
    bench.slots(2).members(0, 0, 0);
    mosrun(1);
    bench.guests(accepted(1));
    mosrun(2);
    mosrun(3);
    mosrun(4);
    assertThat(counts)
        .as("alpha's first task counts once")
        .isEqualTo(Map.of(ALPHA, 2, BETA, 1, GAMMA, 1));
    bench.guests(accepted(2));
    mosrun(5);
    mosrun(6);
    assertThat(counts).isEqualTo(Map.of(ALPHA, 2, BETA, 2, GAMMA, 2));
  }

  private static ProcessHost.Guests accepted(int count) {
    ProcessHost.Guests guests = GuestSamples.running(count, 2 - count, WALL);
    return new ProcessHost.Guests(
        guests.guests(), guests.free(), guests.freeSlots(), 0, Map.of(ALPHA, (long) count));
  }

  @Test
  void nothingRunsOnANodeThatOnlyQueues() {
    bench.slots(0).members(0, 0, 0);
    mosrun(1);
    assertThat(counts).isEmpty();
  }
}
