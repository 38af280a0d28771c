package dev.mosey.policy.software;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class StorePolicyTest {
  @Test
  void expiresSupersededAndLongUnusedCopiesUnlessPinned() {
    long day = Duration.ofDays(1).toMillis();
    List<StorePolicy.Copy> copies =
        List.of(
            new StorePolicy.Copy("pinned", "alpha", 0, true),
            new StorePolicy.Copy("superseded", "alpha", 30 * day, false),
            new StorePolicy.Copy("newest", "alpha", 31 * day, false),
            new StorePolicy.Copy("unused", "beta", day, false));
    assertThat(StorePolicy.expired(copies, 40 * day))
        .map(StorePolicy.Copy::snapshot)
        .containsExactly("unused", "superseded");
  }
}
