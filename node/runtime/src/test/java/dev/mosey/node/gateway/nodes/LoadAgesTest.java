package dev.mosey.node.gateway.nodes;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class LoadAgesTest {
  @Test
  void omitsNanAges() {
    Map<String, Double> metrics =
        Map.of(
            "mosey_load_age_average_seconds", 0.5, "mosey_load_age_expected_seconds", Double.NaN);
    assertThat(NodesApi.LoadSnapshot.ages(metrics)).isEqualTo(Map.of("average", 0.5));
  }
}
