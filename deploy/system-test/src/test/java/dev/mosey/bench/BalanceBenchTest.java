package dev.mosey.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class BalanceBenchTest {
  @Test
  void optimumIsLimitedByLongestJobsOrByTotalWork() {
    List<Double> speeds = List.of(0.5, 1.0, 0.5);
    assertThat(BalanceBench.optimum(List.of(1.0, 9.0), speeds)).isEqualTo(9);
    assertThat(BalanceBench.optimum(List.of(9.0, 1.0, 9.0), speeds)).isEqualTo(12);
    assertThat(BalanceBench.optimum(Collections.nCopies(8, 1.0), speeds)).isEqualTo(4);
  }
}
