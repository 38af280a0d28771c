package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.tune.Tunes;
import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import org.junit.jupiter.api.Test;

/**
 * Checks the simulator's memory usage with a fifth of the supported node count and few tasks per
 * node.
 */
class ScaleTest {
  private static final int NODES = 2_100;
  private static final int TASKS = 4_200;

  /**
   * A quarter above the measured usage. At these limits, 10,000 nodes and 1,000,000 tasks need less
   * than 1 GiB.
   */
  private static final long NODE_BYTES_MAX = 30_000;

  private static final long TASK_BYTES_MAX = 600;

  /** The serial collector leaves dead objects in place, except in every fourth full collection. */
  private static long usedHeapBytes() {
    long bytes = Long.MAX_VALUE;
    for (int i = 0; i < 4; i++) {
      System.gc();
      bytes = Math.min(bytes, ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
    }
    return bytes;
  }

  @Test
  void memoryPerNodeAndTaskIsBounded() {
    long baselineBytes = usedHeapBytes();
    Scenario scenario = Workloads.of("scale", NODES, TASKS, 1);
    LiveDriver driver =
        Simulation.liveDriver(scenario, BalancePolicy.of(Tunes.DEFAULTS), Tunes.DEFAULTS, 1);
    try {
      SimulationResult result =
          Simulation.run(scenario, "default", driver, 1, ModelFault.NONE, 1_000_000).statistics();
      assertThat(usedHeapBytes() - baselineBytes)
          .isLessThan(NODES * NODE_BYTES_MAX + TASKS * TASK_BYTES_MAX);
      assertThat(result.meanSlowdown()).isLessThan(1.5);
    } finally {
      Reference.reachabilityFence(driver); // Keeps the nodes' state on the measured heap.
    }
  }
}
