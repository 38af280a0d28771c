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

  private static NodeName selectHome(List<NodeName> homes, int key) {
    return HomeSelector.select(homes, "key" + key).orElseThrow();
  }

  @Test
  void selectionIsStableWhenOtherHomeIsRemoved() {
    for (NodeName removedHome : HOMES) {
      List<NodeName> remainingHomes = new ArrayList<>(HOMES.reversed());
      remainingHomes.remove(removedHome);
      for (int key = 0; key < 100; key++) {
        if (!selectHome(HOMES, key).equals(removedHome)) {
          assertThat(selectHome(remainingHomes, key)).isEqualTo(selectHome(HOMES, key));
        }
      }
    }
  }

  @Test
  void spreadsKeysEvenly() {
    assertThat(
            IntStream.range(0, 1000)
                .mapToObj(key -> selectHome(HOMES, key))
                .collect(Collectors.groupingBy(home -> home, Collectors.counting())))
        .hasSize(4)
        .allSatisfy((home, keyCount) -> assertThat(keyCount).isBetween(200L, 300L));
  }

  @Test
  void returnsEmptyWithoutHomes() {
    assertThat(HomeSelector.select(List.of(), "key")).isEmpty();
  }
}
