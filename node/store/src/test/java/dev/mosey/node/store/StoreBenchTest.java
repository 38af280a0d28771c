package dev.mosey.node.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the store benchmark as a smoke test. Use {@code -Dmosey.bench.seconds=5} for meaningful
 * measurements.
 */
class StoreBenchTest {
  @TempDir Path directory;

  @Test
  void measuresEveryBenchmark() {
    long millis = 1000L * Integer.getInteger("mosey.bench.seconds", 0);
    List<StoreBench.Row> rows =
        new StoreBench(directory.resolve("bench"), Duration.ofMillis(Math.max(100, millis))).run();
    rows.forEach(System.out::println);
    assertThat(rows).hasSize(7);
    assertThat(rows).allMatch(row -> row.perSecond() > 0 && row.medianMicros() > 0);
  }
}
