package dev.mosey.tools.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@code mosixd start} reports why a daemon is not ready. A script replaces mosd. */
class LateStartTest {
  private static final String START = "mosixd start --local 1 --patience 100ms";

  @TempDir Path directory;
  private Typist typist;

  @BeforeEach
  void sitDown() {
    typist =
        new Typist(directory)
            .with("PATH", System.getenv("PATH"))
            .with("MOSEY_MOSD", directory.resolve("mosd").toString())
            .with("XDG_STATE_HOME", directory.resolve("state").toString());
  }

  @AfterEach
  void stop() {
    typist.types("mosixd stop");
  }

  private void mosd(String says) throws IOException {
    Path script = directory.resolve("mosd");
    Files.writeString(script, "#!/bin/sh\n" + says + "touch said\nexec sleep 100\n");
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /**
   * Starts the daemon, waits until all of its output is written, and returns the result of another
   * start command.
   */
  private Seen late() throws IOException {
    Path said = directory.resolve("state/mosey/said");
    Files.deleteIfExists(said);
    do {
      typist.types(START);
    } while (!Files.exists(said));
    return typist.types(START);
  }

  @Test
  void isQuotedUntilItIsStartedAnew() throws IOException {
    mosd(
        """
        echo 'mosd: alpha has a problem with c:1'
        echo 'hint: invite'
        echo 'cause: wrong_key'
        """);
    assertThat(late())
        .isEqualTo(
            new Seen(
                1,
                "",
                """
                mosixd: alpha has a problem with c:1
                hint: invite
                """));
    typist.types("mosixd stop");
    mosd("");
    assertThat(late().err())
        .startsWith("mosixd: alpha is not ready yet\nhint: the node is still starting");
  }
}
