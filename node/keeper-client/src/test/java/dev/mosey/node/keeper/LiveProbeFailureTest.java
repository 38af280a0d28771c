package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class LiveProbeFailureTest {
  /** The sanitized build needs more file descriptors than the test leaves it. */
  private static final Path MOSD_LIVE = Path.of("target/native/mosd-live");

  /** Runs a script in its own PID namespace, where {@code kill(-1)} reaches nothing else. */
  private static String runIsolated(String script) throws IOException {
    Process process =
        new ProcessBuilder(
                "unshare",
                "--map-root-user",
                "--pid",
                "--kill-child",
                "sh",
                "-c",
                script,
                MOSD_LIVE.toString())
            .redirectErrorStream(true)
            .start();
    try {
      KeeperTestSupport.awaitResult(process.onExit());
      return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    } finally {
      process.destroyForcibly();
    }
  }

  @Test
  void killsNoOtherProcessWhenTestMigrationCannotStart() throws IOException {
    assumeTrue(Files.exists(MOSD_LIVE), "mosd-live is not built for this CPU");
    assumeTrue(runIsolated("echo $$").equals("1\n"), "PID namespaces are not available");
    String output =
        runIsolated(
            """
            sleep 300 &
            (ulimit -n 5; exec "$0" -p -c /bin/false)
            kill -TERM $!
            wait $!
            echo "status of sleep: $?"
            """);
    assertThat(output)
        .contains("status of sleep: 143")
        .contains("unable\tcannot start the test migration: Too many open files");
  }
}
