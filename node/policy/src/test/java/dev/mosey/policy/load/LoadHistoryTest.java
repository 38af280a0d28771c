package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;
import org.junit.jupiter.api.Test;

class LoadHistoryTest {
  private static LoadReport report(
      String name, long ageMillis, double load, int cores, int running, long waiting) {
    return new LoadReportBuilder(new HostId(NodeName.of(name), 1))
        .ageMillis(ageMillis)
        .load(load)
        .cores(cores)
        .slots(cores)
        .running(running)
        .memoryMb(1000, 500)
        .queue(waiting, 0, 0)
        .build();
  }

  @Test
  void weightsLoadByCoresAndIgnoresStaleReports() {
    LoadHistory history = new LoadHistory(4);
    history.add(
        5_000,
        List.of(
            report("alpha", 0, 1.0, 3, 3, 7),
            report("beta", 2_000, 0.0, 1, 0, 1),
            report("gamma", 90_000, 9.0, 8, 8, 50)));
    assertThat(history.columns())
        .isEqualTo(
            new LoadHistory.Columns(
                List.of(5L), List.of(0.75), List.of(3L), List.of(8L), List.of(2)));
  }

  @Test
  void evictsOldestPoints() {
    LoadHistory history = new LoadHistory(3);
    for (int i = 1; i <= 5; i++) {
      history.add(i * 1000L, List.of(report("alpha", 0, i, 1, i, 0)));
    }
    assertThat(history.columns().at()).containsExactly(3L, 4L, 5L);
    assertThat(history.columns().running()).containsExactly(3L, 4L, 5L);
  }

  @Test
  void recordsZeroLoadWithoutReports() {
    LoadHistory history = new LoadHistory(3);
    history.add(1000, List.of());
    assertThat(history.columns().load()).containsExactly(0.0);
  }
}
