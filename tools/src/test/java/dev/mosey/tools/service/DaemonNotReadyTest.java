package dev.mosey.tools.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@code mosixd start} reports why a daemon is not ready. A script replaces mosd. */
class DaemonNotReadyTest {
  private static final String START = "mosixd start --local 1 --patience 100ms";

  @TempDir Path directory;
  private CliRunner cli;

  @BeforeEach
  void setUp() {
    cli =
        new CliRunner(directory)
            .withEnv("PATH", System.getenv("PATH"))
            .withEnv("MOSEY_MOSD", directory.resolve("mosd").toString())
            .withEnv("XDG_STATE_HOME", directory.resolve("state").toString());
  }

  @AfterEach
  void stop() {
    cli.run("mosixd stop");
  }

  private void writeFakeMosd(String scriptBody) throws IOException {
    Path script = directory.resolve("mosd");
    Files.writeString(script, "#!/bin/sh\n" + scriptBody + "touch said\nexec sleep 100\n");
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /**
   * Starts the daemon, waits until all of its output is written, and returns the result of another
   * start command.
   */
  private CliResult startAndRecheck() throws IOException {
    Path markerFile = directory.resolve("state/mosey/said");
    Files.deleteIfExists(markerFile);
    do {
      cli.run(START);
    } while (!Files.exists(markerFile));
    return cli.run(START);
  }

  @Test
  void reportsDaemonErrorUntilRestart() throws IOException {
    writeFakeMosd(
        """
        echo 'mosd: alpha has a problem with c:1'
        echo 'hint: invite'
        echo 'cause: wrong_key'
        """);
    assertThat(startAndRecheck())
        .isEqualTo(
            new CliResult(
                1,
                "",
                """
                mosixd: alpha has a problem with c:1
                hint: invite
                """));
    cli.run("mosixd stop");
    writeFakeMosd("");
    assertThat(startAndRecheck().err())
        .startsWith("mosixd: alpha is not ready yet\nhint: the node is still starting");
  }
}
