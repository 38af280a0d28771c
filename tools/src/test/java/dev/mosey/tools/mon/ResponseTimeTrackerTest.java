package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ResponseTimeTrackerTest {
  private static long[] after(long... readings) {
    return LongStream.of(readings).map(new ResponseTimeTracker()::after).toArray();
  }

  @Test
  void readingsThatWaitedForALostNodeDoNotHoldTheNextOneBack() {
    assertThat(after(20, 20, 20, 6_000, 3_000, 20)).containsExactly(0, 0, 20, 20, 20, 20);
  }

  @Test
  void aClusterThatStaysSlowIsGivenItsRest() {
    assertThat(after(2_000, 2_000, 2_000, 2_500)).endsWith(2_000, 2_000);
  }
}
