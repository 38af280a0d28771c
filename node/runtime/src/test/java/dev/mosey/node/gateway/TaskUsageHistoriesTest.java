package dev.mosey.node.gateway;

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

  @TempDir Path folder;
  private long seconds = 100;

  private TaskUsageHistories curves() {
    return new TaskUsageHistories(() -> Instant.ofEpochSecond(seconds), folder.resolve("usage"));
  }

  private void runs(TaskUsageHistories curves) {
    seconds += 15;
    curves.add(
        Map.of(
            ID,
            new Report.Guest(ID, 1, new Report.GuestState.Preparing(), 1_000 * seconds, 42, null)));
  }

  @Test
  void whatAProcessHasUsedIsThereAfterARestartAndGoesOn() {
    TaskUsageHistories before = curves();
    runs(before);
    runs(before);
    before.keep();
    TaskUsageHistories after = curves();
    assertThat(after.of(JOB)).isEqualTo(before.of(JOB));
    runs(after);
    UsageHistory.Columns columns = after.of(JOB);
    assertThat(columns.at()).containsExactly(115L, 130L, 145L);
    assertThat(columns.cpuSeconds()).containsExactly(115.0, 130.0, 145.0);
  }

  @Test
  void aDamagedFileIsAsGoodAsNone() throws IOException {
    Files.writeString(folder.resolve("usage"), "{");
    TaskUsageHistories curves = curves();
    assertThat(curves.of(JOB).at()).isEmpty();
    runs(curves);
    curves.keep();
    assertThat(curves().of(JOB).at()).hasSize(1);
  }
}
