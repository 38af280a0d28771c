package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ResponseTimeTrackerTest {
  private static long[] delaysAfter(long... responseTimes) {
    return LongStream.of(responseTimes).map(new ResponseTimeTracker()::recordSample).toArray();
  }

  @Test
  void briefSlowdownDoesNotDelayNextPoll() {
    assertThat(delaysAfter(20, 20, 20, 6_000, 3_000, 20)).containsExactly(0, 0, 20, 20, 20, 20);
  }

  @Test
  void sustainedSlowdownDelaysPolling() {
    assertThat(delaysAfter(2_000, 2_000, 2_000, 2_500)).endsWith(2_000, 2_000);
  }
}
