package dev.mosey.policy.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class HomeSelectorTest {
  private static final List<NodeName> HOMES =
      Stream.of("alpha", "beta", "gamma", "delta").map(NodeName::of).toList();

  private static NodeName choice(List<NodeName> homes, int key) {
    return HomeSelector.of(homes, "key" + key).orElseThrow();
  }

  @Test
  void aKeyStaysWithItsHomeWhoeverElseGoes() {
    for (NodeName gone : HOMES) {
      List<NodeName> left = new ArrayList<>(HOMES.reversed());
      left.remove(gone);
      for (int key = 0; key < 100; key++) {
        if (!choice(HOMES, key).equals(gone)) {
          assertThat(choice(left, key)).isEqualTo(choice(HOMES, key));
        }
      }
    }
  }

  @Test
  void eachHomeGetsItsShare() {
    assertThat(
            IntStream.range(0, 1000)
                .mapToObj(key -> choice(HOMES, key))
                .collect(Collectors.groupingBy(home -> home, Collectors.counting())))
        .hasSize(4)
        .allSatisfy((home, keys) -> assertThat(keys).isBetween(200L, 300L));
  }

  @Test
  void whereNobodyKeepsBooksNobodyIsChosen() {
    assertThat(HomeSelector.of(List.of(), "key")).isEmpty();
  }
}
