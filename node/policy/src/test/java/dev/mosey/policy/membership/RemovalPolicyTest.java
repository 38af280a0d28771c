package dev.mosey.policy.membership;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RemovalPolicyTest {
  private final RemovalPolicy<Integer> policy = new RemovalPolicy<>(Duration.ofSeconds(10));

  private static Set<Integer> range(int first, int last) {
    return IntStream.rangeClosed(first, last).boxed().collect(Collectors.toSet());
  }

  @ParameterizedTest
  @CsvSource({
    "7, 7, 7, 10",
    "7, 3, 7, 20",
    "4, 3, 4, 10",
    "4, 1, 2, 20",
    "20, 1, 1, 13",
    "50, 1, 1, 17",
    "100, 1, 1, 20",
    "1000, 1, 1, 30"
  })
  void delayGrowsWithSizeAndOnSmallerSide(int size, int firstLost, int lastLost, long seconds) {
    Set<Integer> lost = range(firstLost, lastLost);
    assertThat(policy.due(range(1, size), lost, lost, 0)).isEmpty();
    assertThat(policy.due(range(1, size), lost, lost, seconds * 1_000 - 50)).isEmpty();
    assertThat(policy.due(range(1, size), lost, lost, seconds * 1_000 + 50))
        .hasSameElementsAs(lost);
  }

  @Test
  void keepsMembersThatOnlyOthersSuspect() {
    policy.due(range(1, 9), range(1, 4), Set.of(1), 0);
    assertThat(policy.due(range(1, 9), range(1, 4), Set.of(1), 60_000)).containsExactly(1);
  }

  @Test
  void flappingMemberStaysAndDelaysOtherRemovalsOnlyForAWhile() {
    for (int second = 0; second <= 30; second++) {
      Set<Integer> lost = second % 2 == 0 ? Set.of(8, 9) : Set.of(9);
      assertThat(policy.due(range(1, 9), lost, lost, second * 1_000L))
          .isEqualTo(second < 30 ? List.of() : List.of(9));
    }
  }
}
