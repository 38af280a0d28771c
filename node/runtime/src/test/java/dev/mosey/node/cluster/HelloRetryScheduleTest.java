package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class HelloRetryScheduleTest {
  private final HelloRetrySchedule repeats = new HelloRetrySchedule(2);

  private List<Integer> askedIn(int rounds) {
    return IntStream.rangeClosed(1, rounds)
        .filter(round -> repeats.next(List.of("a")).contains("a"))
        .boxed()
        .toList();
  }

  @Test
  void whoStaysSilentIsAskedLessOftenButForEver() {
    assertThat(askedIn(20)).containsExactly(1, 2, 7, 12, 17);
  }

  @Test
  void whoHasAnsweredInBetweenIsAskedAtOnce() {
    askedIn(4);
    assertThat(repeats.next(List.of("b"))).containsExactly("b");
    assertThat(askedIn(3)).containsExactly(1, 2);
  }
}
