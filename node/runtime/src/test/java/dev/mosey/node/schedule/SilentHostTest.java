package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.ALPHA;
import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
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
class SilentHostTest {
  @TempDir private Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    bench.close();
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

  private void queue(QueueHead head, NodeName... silent) {
    bench.scheduler.tell(new Scheduler.QueueChanged(List.of(head), head.count(), Set.of(silent)));
  }

  private Map<NodeName, Integer> placed() {
    return bench.placed().stream()
        .collect(Collectors.toMap(each -> each.host().node(), Assignment::size, Integer::sum));
  }

  @Test
  void whatWaitsGoesElsewhere() {
    bench.members(0, 0, 0);
    bench.invite(BETA, 1, 0, 4);
    bench.invite(GAMMA, 1, 0, 1);
    queue(head(1, 3, 50, 0), BETA);
    assertThat(placed()).isEqualTo(Map.of(GAMMA, 1));
    bench.invite(BETA, 2, 0, 4);
    assertThat(placed()).isEqualTo(Map.of(BETA, 2));
  }

  @Test
  void soDoesWhatIsToRunNow() {
    bench.members(50, 0, 50);
    bench.invite(BETA, 1, 0, 4);
    queue(head(1, 1, 0, -1), BETA);
    assertThat(placed()).hasSize(1).doesNotContainKey(BETA);
    bench.invite(BETA, 2, 0, 4);
    queue(head(2, 1, 0, -1));
    assertThat(placed()).isEqualTo(Map.of(BETA, 1));
  }

  /**
   * The cause of the stall does not matter: the home may reject the placement, or replies may be
   * lost.
   */
  @Test
  void whatIsNextAndDoesNotBeginIsNoticedAndTriedAnew() {
    bench.members(50, 0, 50);
    QueueHead head = head(7, 1, 50, 0);
    Map<NodeName, Integer> placed = Map.of();
    int second = 0;
    while (!why(head).contains("retrying placement")) {
      assertThat(++second).isLessThan(14);
      bench.invite(BETA, second, 0, 4);
      queue(head);
      bench.pass(1_000);
      placed = placed();
    }
    assertThat(second).isGreaterThan(10);
    assertThat(placed).isEqualTo(Map.of(BETA, 1));
  }

  private String why(QueueHead head) {
    return bench.read(view -> view.candidates(head.id(), head.spec(), Map.of(), null)).toString();
  }
}
