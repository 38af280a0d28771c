package dev.mosey.machines;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CleanUpTest {
  private final CleanUp.Registry registry = new CleanUp.Registry();
  private final List<String> removedResources = new ArrayList<>();

  private CleanUp register(String resource) {
    return new CleanUp(registry, () -> removedResources.add(resource));
  }

  @Test
  void interruptCleansUpInReverseOrderExactlyOnce() {
    try (CleanUp _ = register("network");
        CleanUp _ = register("nodes")) {
      register("disks").close();
      registry.interrupt();
      assertThat(removedResources).containsExactly("disks", "nodes", "network");
    }
    assertThat(removedResources).hasSize(3);
  }

  /**
   * An interrupt removes the nodes, so the current benchmark fails. The next benchmark must not
   * start new nodes.
   */
  @Test
  void rejectsRegistrationAfterInterrupt() {
    registry.interrupt();
    assertThatThrownBy(() -> register("nodes")).hasMessage("interrupted");
  }

  @Test
  void failedCleanUpDoesNotBlockOthers() {
    try (CleanUp _ = register("network");
        CleanUp _ = new CleanUp(registry, CleanUpTest::fail)) {
      registry.interrupt();
      assertThat(removedResources).containsExactly("network");
    }
  }

  private static void fail() {
    throw new TestbedException("a node does not stop");
  }
}
