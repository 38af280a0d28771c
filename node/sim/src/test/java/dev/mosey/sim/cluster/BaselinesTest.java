package dev.mosey.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the default policy is no worse than the baselines, which do not balance. {@code mosim
 * compare} runs more seeds.
 */
@Tag("extended")
class BaselinesTest {
  private static final String DEFAULT_POLICY = "opportunity-cost";

  static List<String> workloads() {
    return Workloads.NAMES;
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("workloads")
  void defaultPolicyIsNotSignificantlyWorseThanBaselines(String workload) {
    List<String> policies = new ArrayList<>(Comparison.BASELINES);
    policies.add(DEFAULT_POLICY);
    assertNotWorseThanBaselines(Comparison.of(workload, policies, 16, 200, 10, Map.of()));
  }

  /**
   * All tasks arrive within seconds, so a policy that expects more would underuse the fast nodes.
   */
  @Test
  void defaultPolicyIsNotWorseForBurstOnHeterogeneousNodes() {
    assertNotWorseThanBaselines(
        Comparison.of("unequal", List.of("static", DEFAULT_POLICY), 200, 500, 6, Map.of()));
  }

  private static void assertNotWorseThanBaselines(Comparison comparison) {
    assertThat(comparison.isWorseThanBaselines(DEFAULT_POLICY))
        .as(
            "%s %s, %s %s",
            DEFAULT_POLICY,
            comparison.slowdown(DEFAULT_POLICY),
            comparison.bestBaseline(),
            comparison.slowdown(comparison.bestBaseline()))
        .isFalse();
  }
}
