package dev.mosey.node.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.ScheduleSettings;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class HealthMonitorTest {
  private static String check(String command, long timeoutMillis) throws InterruptedException {
    return new HealthMonitor(
            new ScheduleSettings.Health(
                command, Duration.ofSeconds(1), Duration.ofMillis(timeoutMillis)))
        .check();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "seq 100000 | ''",
        "cat | ''",
        "exit 3 | the health command exited with 3",
        "echo; echo no scratch >&2; seq 100000; false | no scratch",
        "printf '\\033[31mhot\\033[0m\\aGPU'; false | hot GPU",
        "sleep 5 & echo failed; false | failed"
      })
  void reportsFirstLineOfFailure(String command, String problem) throws InterruptedException {
    assertThat(check(command, 30_000)).isEqualTo(problem);
  }

  @Test
  void cutsLongLine() throws InterruptedException {
    assertThat(check("seq -s , 100000; false", 30_000)).hasSize(200).endsWith("...");
  }

  @Test
  void killsHangingCommandAndItsChildren(@TempDir Path directory) throws InterruptedException {
    String lock = directory.resolve("lock").toString();
    assertThat(check("echo checking /data; flock " + lock + " sleep 600; true", 2_000))
        .isEqualTo("the health command timed out: checking /data");
    assertThat(check("flock " + lock + " true", 30_000)).isEmpty();
  }
}
