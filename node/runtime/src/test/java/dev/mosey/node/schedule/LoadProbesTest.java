package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL_START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Invitation;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoadProbesTest {
  @TempDir private Path directory;
  private SchedulerFixture fixture;

  /** Alpha has no free capacity, and the other nodes' load reports are five seconds old. */
  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start(8).withMembers(50, 0, 1);
    fixture.publishAgedLoads(5_000, 50, 0, 1);
    fixture.offerCapacity(BETA, 1, 0, 4);
    fixture.offerCapacity(GAMMA, 1, 0, 4);
    fixture.drainSentMessages();
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private void enqueueJob() {
    QueueHead head =
        new QueueHead(
            new JobId(ALPHA, 1),
            GuestSamples.spec(MoveMode.NEVER, Resources.of(1, 1)),
            List.of(new Run(0, 0)),
            1,
            50,
            0,
            0,
            Set.of());
    fixture.scheduler.tell(new Scheduler.QueueChanged(List.of(head), 1, Set.of()));
  }

  private List<NodeName> probedNodes() {
    return fixture.drainSentMessages().stream()
        .filter(outgoing -> outgoing.message() instanceof Enquiry)
        .map(SchedulerFixture.SentMessage::to)
        .toList();
  }

  private List<NodeName> placedNodes() {
    return fixture.drainPlacements().stream()
        .map(Assignment::host)
        .map(host -> host.node())
        .toList();
  }

  @Test
  void probesNodesWithStaleLoadAndPlacesByReplies() {
    enqueueJob();
    assertThat(probedNodes()).containsExactlyInAnyOrder(BETA, GAMMA);
    fixture.replyToProbe(BETA, 2, 9, 4);
    assertThat(placedNodes()).as("gamma has not answered").isEmpty();
    fixture.replyToProbe(GAMMA, 2, 0, 4);
    assertThat(placedNodes()).as("beta was idle five seconds ago").containsExactly(GAMMA);
    assertThat(probedNodes()).isEmpty();
  }

  @Test
  void skipsNodeThatRepliesWithNoCapacity() {
    enqueueJob();
    assertThat(probedNodes()).hasSize(2);
    fixture.replyToProbe(BETA, 2, 0, 0);
    fixture.replyToProbe(GAMMA, 2, 1, 4);
    assertThat(placedNodes()).containsExactly(GAMMA);
  }

  @Test
  void fallsBackToStaleLoadWhenProbeTimesOut() {
    enqueueJob();
    assertThat(probedNodes()).containsExactlyInAnyOrder(BETA, GAMMA);
    fixture.replyToProbe(GAMMA, 2, 30, 4);
    assertThat(placedNodes()).isEmpty();
    fixture.advanceTime(100);
    assertThat(placedNodes()).as("placed by the five-second-old load report").containsExactly(BETA);
    assertThat(probedNodes()).as("the probe is not repeated").isEmpty();
  }

  @Test
  void doesNotProbeWhenLoadReportsAreFresh() {
    fixture.publishAgedLoads(100, 50, 0, 1);
    enqueueJob();
    assertThat(placedNodes()).containsExactly(BETA);
    assertThat(probedNodes()).isEmpty();
  }

  @Test
  void doesNotProbeWhenLocalNodeIsBest() {
    fixture.publishAgedLoads(5_000, 0, 0, 0);
    fixture.publishGuests(GuestSamples.running(0, 4, WALL_START_MILLIS));
    enqueueJob();
    assertThat(placedNodes()).containsExactly(ALPHA);
    assertThat(probedNodes()).isEmpty();
  }

  @Test
  void repliesToProbeWithFreeCapacityAndCurrentLoad() {
    fixture.publishLoads(0, 0, 0);
    fixture.publishGuests(GuestSamples.running(2, 4, WALL_START_MILLIS));
    fixture.probeFrom(BETA);
    Invitation reply =
        fixture.drainSentMessages().stream()
            .filter(
                outgoing -> outgoing.to().equals(BETA) && outgoing.message() instanceof Invitation)
            .map(outgoing -> (Invitation) outgoing.message())
            .filter(invitation -> invitation.load() != null)
            .findFirst()
            .orElseThrow();
    assertThat(reply.slots()).isEqualTo(4);
    assertThat(reply.load().load())
        .as("two tasks started after the last load sample")
        .isGreaterThan(1);
  }
}
