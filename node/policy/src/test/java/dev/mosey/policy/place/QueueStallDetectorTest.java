package dev.mosey.policy.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class QueueStallDetectorTest {
  private final QueueStallDetector standstill = new QueueStallDetector();

  private static QueueHead head(long job, int task, long since) {
    return new QueueHead(
        new JobId(HomeSamples.HOME, job),
        HomeSamples.job().array("1-9").spec(),
        List.of(new Run(task, 8)),
        9 - task,
        50,
        job,
        since,
        Set.of());
  }

  @Test
  void noticesWhatDoesNotBeginAndThenMoreAndMoreSeldom() {
    List<Long> noticed = new ArrayList<>();
    for (long now = 0; now <= 1_300_000; now += 2_000) {
      if (standstill.look(head(1, 0, 5), now)) {
        noticed.add(now / 1_000);
      }
    }
    assertThat(noticed).containsExactly(10L, 20L, 40L, 80L, 160L, 320L, 620L, 920L, 1_220L);
    assertThat(standstill.millis(new JobId(HomeSamples.HOME, 1), 1_300_000)).isEqualTo(1_300_000);
    assertThat(standstill.millis(new JobId(HomeSamples.HOME, 2), 1_300_000)).isZero();
  }

  @Test
  void leavesAloneWhatMovesOnOrHasNoRoom() {
    for (int turn = 0; turn < 30; turn++) {
      long now = turn * 8_000L;
      assertThat(standstill.look(head(1, turn % 9, 5), now))
          .as("the array is progressing")
          .isFalse();
    }
    for (int turn = 0; turn < 30; turn++) {
      long now = turn * 8_000L;
      assertThat(standstill.look(head(2, 0, now), now))
          .as("the job was started and requeued")
          .isFalse();
    }
    for (int turn = 0; turn < 30; turn++) {
      long now = turn * 8_000L;
      QueueHead first = turn % 2 == 0 ? head(3, 0, 5) : null;
      assertThat(standstill.look(first, now)).as("capacity is only intermittently free").isFalse();
    }
    assertThat(standstill.millis(new JobId(HomeSamples.HOME, 3), 240_000)).isZero();
  }
}
