package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL_START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.Guests;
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
class SchedulerSpreadTest {
  private static final long IMMEDIATE_RANK = Long.MIN_VALUE / 2;

  @TempDir private Path directory;
  private SchedulerFixture fixture;
  private final Map<NodeName, Integer> tasksByNode = new HashMap<>();

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private void mosrun(int job) {
    QueueHead head =
        new QueueHead(
            new JobId(ALPHA, job),
            GuestSamples.spec(MoveMode.NEVER, Resources.NONE),
            List.of(Run.of(0)),
            1,
            0,
            IMMEDIATE_RANK + job,
            0,
            Set.of());
    fixture.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 1, Set.of()));
    for (Assignment assignment : fixture.drainPlacements()) {
      tasksByNode.merge(assignment.host().node(), assignment.size(), Integer::sum);
    }
  }

  @Test
  void spreadsBurstEvenlyBeforeLoadReportsChange() {
    fixture.withSlots(2).withMembers(0, 0, 0);
    for (int job = 1; job <= 6; job++) {
      mosrun(job);
    }
    assertThat(tasksByNode).isEqualTo(Map.of(ALPHA, 2, BETA, 2, GAMMA, 2));
  }

  @Test
  void countsLocallyAcceptedTaskOnce() {
    fixture.withSlots(2).withMembers(0, 0, 0);
    mosrun(1);
    fixture.publishGuests(acceptedGuests(1));
    mosrun(2);
    mosrun(3);
    mosrun(4);
    assertThat(tasksByNode)
        .as("alpha's first task counts once")
        .isEqualTo(Map.of(ALPHA, 2, BETA, 1, GAMMA, 1));
    fixture.publishGuests(acceptedGuests(2));
    mosrun(5);
    mosrun(6);
    assertThat(tasksByNode).isEqualTo(Map.of(ALPHA, 2, BETA, 2, GAMMA, 2));
  }

  private static Guests acceptedGuests(int count) {
    Guests guests = GuestSamples.running(count, 2 - count, WALL_START_MILLIS);
    return new Guests(
        guests.guests(), guests.free(), guests.freeSlots(), 0, Map.of(ALPHA, (long) count));
  }

  @Test
  void placesNothingOnNodesWithoutSlots() {
    fixture.withSlots(0).withMembers(0, 0, 0);
    mosrun(1);
    assertThat(tasksByNode).isEmpty();
  }
}
