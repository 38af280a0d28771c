package dev.mosey.node.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.load.UsageHistory;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Report;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TaskUsageHistoriesTest {
  private static final ProcessId ID = ProcessId.parse("alpha.7");
  private static final JobView JOB =
      Json.parse("{\"id\":\"alpha.7\"}".getBytes(StandardCharsets.UTF_8), JobView.class);

  @TempDir Path directory;
  private long nowSeconds = 100;

  private TaskUsageHistories openHistories() {
    return new TaskUsageHistories(
        () -> Instant.ofEpochSecond(nowSeconds), directory.resolve("usage"));
  }

  private void addSample(TaskUsageHistories histories) {
    nowSeconds += 15;
    histories.add(
        Map.of(
            ID,
            new Report.Guest(
                ID, 1, new Report.GuestState.Preparing(), 1_000 * nowSeconds, 42, null)));
  }

  @Test
  void usageHistoryContinuesAfterRestart() {
    TaskUsageHistories beforeRestart = openHistories();
    addSample(beforeRestart);
    addSample(beforeRestart);
    beforeRestart.flush();
    TaskUsageHistories afterRestart = openHistories();
    assertThat(afterRestart.historyOf(JOB)).isEqualTo(beforeRestart.historyOf(JOB));
    addSample(afterRestart);
    UsageHistory.Columns columns = afterRestart.historyOf(JOB);
    assertThat(columns.at()).containsExactly(115L, 130L, 145L);
    assertThat(columns.cpuSeconds()).containsExactly(115.0, 130.0, 145.0);
  }

  @Test
  void treatsCorruptFileAsEmpty() throws IOException {
    Files.writeString(directory.resolve("usage"), "{");
    TaskUsageHistories histories = openHistories();
    assertThat(histories.historyOf(JOB).at()).isEmpty();
    addSample(histories);
    histories.flush();
    assertThat(openHistories().historyOf(JOB).at()).hasSize(1);
  }
}
