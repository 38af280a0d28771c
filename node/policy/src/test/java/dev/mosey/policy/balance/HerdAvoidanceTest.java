package dev.mosey.policy.balance;

import static dev.mosey.policy.balance.BalanceFixtures.node;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Resources;
import java.util.List;
import org.junit.jupiter.api.Test;

class HerdAvoidanceTest {
  /** Two slow nodes with one task each see the same idle, faster node. */
  private static HerdAvoidance forTargetCores(int cores) {
    NodeState target = node("gamma", 0, 1, cores, 0);
    return HerdAvoidance.of(
        node("alpha", 2, 0.5, 1, 0),
        List.of(node("beta", 2, 0.5, 1, 0), target),
        List.of(target),
        0.3,
        1000);
  }

  @Test
  void sendersShareASingleFreeCore() {
    assertThat(forTargetCores(1).quota()).isEqualTo(0.5);
  }

  @Test
  void nobodyWaitsIfEveryTaskGetsACore() {
    assertThat(forTargetCores(2)).isEqualTo(HerdAvoidance.NONE);
  }

  @Test
  void parallelTasksCountWithAllTheirCores() {
    Resources request = Resources.of(4, 0);
    NodeState self = node("alpha", 0, 0.5, 4, 0).withArrival(request);
    NodeState competitor = node("beta", 0, 0.5, 4, 0).withArrival(request);
    NodeState target = node("gamma", 0, 1, 4, 0);

    assertThat(
            HerdAvoidance.of(self, List.of(competitor, target), List.of(target), 0.3, 1000)
                .competitorCount())
        .isOne();
  }
}
