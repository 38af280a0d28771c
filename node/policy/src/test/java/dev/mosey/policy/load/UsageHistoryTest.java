package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class UsageHistoryTest {
  @Test
  void downsamplesWholeRuntimeToEvenlySpacedPoints() {
    UsageHistory history = new UsageHistory();
    for (int i = 0; i < 5_760; i++) {
      history.add(i * 15_000L, i * 1_500L, i);
    }
    UsageHistory.Columns columns = history.columns();
    assertThat(columns.at()).hasSizeBetween(64, 128).startsWith(0L);
    assertThat(columns.at().getLast()).isGreaterThan(86_400 - 2 * columns.at().get(1));
    for (int i = 0; i < columns.at().size(); i++) {
      assertThat(columns.at().get(i)).isEqualTo(i * columns.at().get(1));
      assertThat(columns.cpuSeconds().get(i)).isEqualTo(columns.at().get(i) / 10.0);
      assertThat(columns.rssBytes().get(i)).isEqualTo(columns.at().get(i) / 15);
    }
  }
}
