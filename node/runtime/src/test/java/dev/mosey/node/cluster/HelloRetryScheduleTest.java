package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class HelloRetryScheduleTest {
  private final HelloRetrySchedule schedule = new HelloRetrySchedule(2);

  private List<Integer> roundsWithHello(int rounds) {
    return IntStream.rangeClosed(1, rounds)
        .filter(round -> schedule.nextRound(List.of("a")).contains("a"))
        .boxed()
        .toList();
  }

  @Test
  void backsOffButKeepsRetryingUnresponsiveNode() {
    assertThat(roundsWithHello(20)).containsExactly(1, 2, 7, 12, 17);
  }

  @Test
  void resetsBackoffAfterResponse() {
    roundsWithHello(4);
    assertThat(schedule.nextRound(List.of("b"))).containsExactly("b");
    assertThat(roundsWithHello(3)).containsExactly(1, 2);
  }
}
