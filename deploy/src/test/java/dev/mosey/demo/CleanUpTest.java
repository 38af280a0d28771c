package dev.mosey.demo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CleanUpTest {
  private final CleanUp.Run run = new CleanUp.Run();
  private final List<String> removed = new ArrayList<>();

  private CleanUp of(String what) {
    return new CleanUp(run, () -> removed.add(what));
  }

  @Test
  void anInterruptedRunRemovesTheLastFirstAndNothingTwice() {
    try (CleanUp _ = of("network");
        CleanUp _ = of("nodes")) {
      of("disks").close();
      run.interrupt();
      assertThat(removed).containsExactly("disks", "nodes", "network");
    }
    assertThat(removed).hasSize(3);
  }

  /**
   * An interrupt removes the nodes, so the current benchmark fails. The next benchmark must not
   * start new nodes.
   */
  @Test
  void anInterruptedRunSetsUpNothingMore() {
    run.interrupt();
    assertThatThrownBy(() -> of("nodes")).hasMessage("interrupted");
  }

  @Test
  void whatCanNotBeRemovedKeepsNothingElse() {
    try (CleanUp _ = of("network");
        CleanUp _ = new CleanUp(run, CleanUpTest::fail)) {
      run.interrupt();
      assertThat(removed).containsExactly("network");
    }
  }

  private static void fail() {
    throw new DemoFailure("a node does not stop");
  }
}
