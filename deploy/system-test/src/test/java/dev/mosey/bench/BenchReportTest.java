package dev.mosey.bench;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.json.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BenchReportTest {
  @Test
  void printsAndSavesResultWhileBenchmarkIsRunning(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("results/bench.json");
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    BenchReport report =
        new BenchReport(file, /* quick= */ false, new PrintStream(out, false, UTF_8));

    report.begin("moves", 2, 3);
    report.add(new BenchResult("moves", "pause", 25, "ms", "< 20", 30));
    report.step("migration", 7, 30);

    assertThat(out.toString(UTF_8)).containsPattern("moves +pause +25.00 ms +< 20 +30  missed");
    assertThat(Json.MAPPER.readTree(file.toFile()).at("/figures/0/value").asInt()).isEqualTo(25);
    assertThat(report.progress()).matches("bench: moves \\(2 of 3\\), \\d+ s: migration 7 of 30");
  }
}
