package dev.mosey.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CleanUpTest {
  private final List<String> removed = new ArrayList<>();

  @Test
  void anInterruptedRunRemovesTheLastFirstAndNothingTwice() {
    try (CleanUp _ = new CleanUp(() -> removed.add("network"));
        CleanUp _ = new CleanUp(() -> removed.add("nodes"))) {
      new CleanUp(() -> removed.add("disks")).close();
      CleanUp.closeAll();
    }
    assertThat(removed).containsExactly("disks", "nodes", "network");
  }

  @Test
  void whatCanNotBeRemovedKeepsNothingElse() {
    try (CleanUp _ = new CleanUp(() -> removed.add("network"));
        CleanUp _ = new CleanUp(CleanUpTest::fail)) {
      CleanUp.closeAll();
      assertThat(removed).containsExactly("network");
    }
  }

  private static void fail() {
    throw new DemoFailure("a node does not stop");
  }
}
