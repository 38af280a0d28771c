package dev.mosey.policy.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class QueueStallDetectorTest {
  private final QueueStallDetector detector = new QueueStallDetector();

  private static QueueHead head(long job, int task, long sinceMillis) {
    return new QueueHead(
        new JobId(JobFixtures.HOME, job),
        JobFixtures.job().array("1-9").spec(),
        List.of(new Run(task, 8)),
        9 - task,
        50,
        job,
        sinceMillis,
        Set.of());
  }

  @Test
  void reportsStallWithExponentialBackoff() {
    List<Long> detectionSeconds = new ArrayList<>();
    for (long now = 0; now <= 1_300_000; now += 2_000) {
      if (detector.check(head(1, 0, 5), now)) {
        detectionSeconds.add(now / 1_000);
      }
    }
    assertThat(detectionSeconds)
        .containsExactly(10L, 20L, 40L, 80L, 160L, 320L, 620L, 920L, 1_220L);
    assertThat(detector.stalledMillis(new JobId(JobFixtures.HOME, 1), 1_300_000))
        .isEqualTo(1_300_000);
    assertThat(detector.stalledMillis(new JobId(JobFixtures.HOME, 2), 1_300_000)).isZero();
  }

  @Test
  void ignoresProgressingQueueAndLackOfCapacity() {
    for (int round = 0; round < 30; round++) {
      long now = round * 8_000L;
      assertThat(detector.check(head(1, round % 9, 5), now))
          .as("the array is progressing")
          .isFalse();
    }
    for (int round = 0; round < 30; round++) {
      long now = round * 8_000L;
      assertThat(detector.check(head(2, 0, now), now))
          .as("the job was started and requeued")
          .isFalse();
    }
    for (int round = 0; round < 30; round++) {
      long now = round * 8_000L;
      QueueHead head = round % 2 == 0 ? head(3, 0, 5) : null;
      assertThat(detector.check(head, now)).as("capacity is only intermittently free").isFalse();
    }
    assertThat(detector.stalledMillis(new JobId(JobFixtures.HOME, 3), 240_000)).isZero();
  }
}
