package dev.mosey.policy.membership;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class RejoinBackoffTest {
  @Test
  void delayGrowsToLimitAndResetsAfterQuietPeriod() {
    RejoinBackoff backoff = new RejoinBackoff(new Random(1));
    for (long limit : List.of(1_000L, 2_000L, 4_000L, 8_000L, 16_000L, 16_000L, 16_000L)) {
      assertThat(backoff.next(0).toMillis()).isBetween(limit / 4, limit);
    }
    assertThat(backoff.next(0)).isNotEqualTo(backoff.next(0));
    assertThat(backoff.next(120_000).toMillis()).isBetween(250L, 1_000L);
  }
}
