package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class UsageHistoryTest {
  @Test
  void itKeepsTheWholeTimeInFewPointsThatAreEquallyFarApart() {
    UsageHistory curve = new UsageHistory();
    for (int i = 0; i < 5_760; i++) {
      curve.add(i * 15_000L, i * 1_500L, i);
    }
    UsageHistory.Columns day = curve.columns();
    assertThat(day.at()).hasSizeBetween(64, 128).startsWith(0L);
    assertThat(day.at().getLast()).isGreaterThan(86_400 - 2 * day.at().get(1));
    for (int i = 0; i < day.at().size(); i++) {
      assertThat(day.at().get(i)).isEqualTo(i * day.at().get(1));
      assertThat(day.cpuSeconds().get(i)).isEqualTo(day.at().get(i) / 10.0);
      assertThat(day.rssBytes().get(i)).isEqualTo(day.at().get(i) / 15);
    }
  }
}
