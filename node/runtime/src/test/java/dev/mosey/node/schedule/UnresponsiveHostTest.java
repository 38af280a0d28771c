package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a host whose lease expired gets no tasks until it offers capacity again. */
class UnresponsiveHostTest {
  @TempDir private Path directory;
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  /**
   * Returns a pending job. Priority 0 with a negative rank marks a job that must start immediately.
   */
  private static QueueHead head(long job, int tasks, int priority, long rank) {
    return new QueueHead(
        new JobId(ALPHA, job),
        GuestSamples.spec(MoveMode.NEVER, Resources.of(1, 1)),
        List.of(new Run(0, tasks - 1)),
        tasks,
        priority,
        rank,
        0,
        Set.of());
  }

  private void setQueue(QueueHead head, NodeName... unresponsiveNodes) {
    fixture.scheduler.tell(
        new Scheduler.QueueChanged(List.of(head), head.count(), Set.of(unresponsiveNodes)));
  }

  private Map<NodeName, Integer> placementsByNode() {
    return fixture.drainPlacements().stream()
        .collect(
            Collectors.toMap(
                assignment -> assignment.host().node(), Assignment::size, Integer::sum));
  }

  @Test
  void pendingTasksAvoidUnresponsiveHostUntilNextOffer() {
    fixture.withMembers(0, 0, 0);
    fixture.offerCapacity(BETA, 1, 0, 4);
    fixture.offerCapacity(GAMMA, 1, 0, 1);
    setQueue(head(1, 3, 50, 0), BETA);
    assertThat(placementsByNode()).isEqualTo(Map.of(GAMMA, 1));
    fixture.offerCapacity(BETA, 2, 0, 4);
    assertThat(placementsByNode()).isEqualTo(Map.of(BETA, 2));
  }

  @Test
  void immediateStartsAvoidUnresponsiveHostUntilNextOffer() {
    fixture.withMembers(50, 0, 50);
    fixture.offerCapacity(BETA, 1, 0, 4);
    setQueue(head(1, 1, 0, -1), BETA);
    assertThat(placementsByNode()).hasSize(1).doesNotContainKey(BETA);
    fixture.offerCapacity(BETA, 2, 0, 4);
    setQueue(head(2, 1, 0, -1));
    assertThat(placementsByNode()).isEqualTo(Map.of(BETA, 1));
  }

  /**
   * The cause of the stall does not matter: the home may reject the placement, or replies may be
   * lost.
   */
  @Test
  void detectsStalledQueueAndRetriesPlacement() {
    fixture.withMembers(50, 0, 50);
    QueueHead head = head(7, 1, 50, 0);
    Map<NodeName, Integer> placements = Map.of();
    int second = 0;
    while (!explainPlacement(head).contains("retrying placement")) {
      assertThat(++second).isLessThan(14);
      fixture.offerCapacity(BETA, second, 0, 4);
      setQueue(head);
      fixture.advanceTime(1_000);
      placements = placementsByNode();
    }
    assertThat(second).isGreaterThan(10);
    assertThat(placements).isEqualTo(Map.of(BETA, 1));
  }

  private String explainPlacement(QueueHead head) {
    return fixture.read(view -> view.candidates(head.id(), head.spec(), Map.of(), null)).toString();
  }
}
