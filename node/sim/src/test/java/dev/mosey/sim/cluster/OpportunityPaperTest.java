package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Reproduces a few scenarios from the opportunity-cost paper (2000). {@code mosim paper} runs the
 * full experiment.
 */
class OpportunityPaperTest {
  private static final int SCENARIOS = 20;

  private static double slowdown(String strategy) {
    return LongStream.rangeClosed(1, SCENARIOS)
        .parallel()
        .mapToDouble(seed -> OpportunityPaper.run(strategy, seed).meanSlowdown())
        .average()
        .orElseThrow();
  }

  @Test
  @Tag("long")
  void reproducesPublishedRankingAndDefaultPolicyWins() {
    List<Double> paperStrategySlowdowns =
        List.of(
            slowdown("pvm"),
            slowdown("enhanced-pvm"),
            slowdown("mosix"),
            slowdown("enhanced-mosix"));
    assertThat(paperStrategySlowdowns)
        .isSortedAccordingTo((left, right) -> Double.compare(right, left));
    assertThat(slowdown("opportunity-cost")).isLessThan(paperStrategySlowdowns.getLast());
  }

  /**
   * From 6,500 s on, three long tasks hold the memory of all large machines, so other large tasks
   * must wait. The waiting tasks must not block small tasks that fit.
   */
  @Test
  void taskWaitingForMemoryDoesNotBlockQueue() {
    assertThat(OpportunityPaper.run("opportunity-cost", 4751).meanSlowdown()).isLessThan(12);
  }
}
