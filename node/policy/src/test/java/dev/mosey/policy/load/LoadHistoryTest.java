package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.List;
import org.junit.jupiter.api.Test;

class LoadHistoryTest {
  private static LoadReport node(
      String name, long ageMillis, double load, int cores, int running, long waiting) {
    return new LoadReport(
        new HostId(NodeName.of(name), 1),
        1,
        ageMillis,
        load,
        1,
        cores,
        cores,
        running,
        Resources.NONE,
        1000,
        500,
        0,
        0,
        0,
        "open",
        waiting,
        0,
        0,
        null,
        0);
  }

  @Test
  void largeNodesCountForMoreAndSilentOnesNotAtAll() {
    LoadHistory curves = new LoadHistory(4);
    curves.add(
        5_000,
        List.of(
            node("alpha", 0, 1.0, 3, 3, 7),
            node("beta", 2_000, 0.0, 1, 0, 1),
            node("gamma", 90_000, 9.0, 8, 8, 50)));
    assertThat(curves.columns())
        .isEqualTo(
            new LoadHistory.Columns(
                List.of(5L), List.of(0.75), List.of(3L), List.of(8L), List.of(2)));
  }

  @Test
  void theOldestPointsGiveWay() {
    LoadHistory curves = new LoadHistory(3);
    for (int i = 1; i <= 5; i++) {
      curves.add(i * 1000L, List.of(node("alpha", 0, i, 1, i, 0)));
    }
    assertThat(curves.columns().at()).containsExactly(3L, 4L, 5L);
    assertThat(curves.columns().running()).containsExactly(3L, 4L, 5L);
  }

  @Test
  void whoHasHeardOfNobodyHasAPointAllTheSame() {
    LoadHistory curves = new LoadHistory(3);
    curves.add(1000, List.of());
    assertThat(curves.columns().load()).containsExactly(0.0);
  }
}
