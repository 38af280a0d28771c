package dev.mosey.sim.gossip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.sim.gossip.GossipTrial.Line;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("extended")
class GossipTrialTest {
  private static final double TOLERANCE = 0.15;

  @ParameterizedTest(name = "N={0} W={1}")
  @CsvSource({
    "32, 8", "32, 16", "64, 8", "64, 16", "64, 32", "256, 8", "256, 16", "256, 32", "256, 64",
    "512, 64"
  })
  void reportAgesMatchFormulas(int nodes, int window) {
    Line result = GossipTrial.measure(nodes, window, 60, 1);
    assertThat(result.averageDeviation()).as("%s", result).isCloseTo(0, within(TOLERANCE));
    assertThat(result.maximalDeviation()).as("%s", result).isCloseTo(0, within(TOLERANCE));
    if (4 * window <= nodes) {
      assertThat(result.maximalDeviationFromPublished())
          .as("%s", result)
          .isCloseTo(0, within(TOLERANCE));
    }
  }

  /** {@code mosim paper gossip} covers smaller windows. */
  @Test
  @Tag("long")
  void reportAgesMatchFormulasWithThousandNodes() {
    reportAgesMatchFormulas(1_024, 64);
  }
}
