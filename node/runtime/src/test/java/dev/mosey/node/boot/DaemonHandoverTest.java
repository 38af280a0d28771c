package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DaemonHandoverTest {
  private static final String LAUNCHER = "mosey.launcher";
  private static final String HOME = "mosey.home";

  @BeforeEach
  void setLauncherProperty() {
    System.setProperty(LAUNCHER, "/bin/true");
  }

  @AfterEach
  void clearProperties() {
    System.clearProperty(LAUNCHER);
    System.clearProperty(HOME);
  }

  @Test
  void passesSameArgumentsToSuccessor() {
    assertThat(DaemonHandover.successorCommand(List.of("--name", "alpha", "--port", "0"), null))
        .containsExactly("/bin/true", "--name", "alpha", "--port", "0");
  }

  @Test
  void detectsLauncherOfAnotherVersion(@TempDir Path installDirectory) throws IOException {
    Path launcher = Files.createDirectory(installDirectory.resolve("bin")).resolve("launch");
    Files.createFile(launcher);
    System.setProperty(HOME, installDirectory.toString());
    assertThat(DaemonHandover.isSuccessorSameVersion()).isFalse();
    System.setProperty(LAUNCHER, launcher.toString());
    assertThat(DaemonHandover.isSuccessorSameVersion()).isTrue();
  }

  @Test
  void dropsRestoreOptionAndOverridesHost() {
    assertThat(
            DaemonHandover.successorCommand(
                List.of("--restore-from", "monday", "--name", "alpha"), null))
        .containsExactly("/bin/true", "--name", "alpha");
    assertThat(DaemonHandover.successorCommand(List.of("--host", "127.0.0.1"), "10.0.0.5"))
        .endsWith("--host", "10.0.0.5");
    assertThat(
            DaemonHandover.successorCommand(List.of("--name=alpha", "--restore-from=monday"), null))
        .containsExactly("/bin/true", "--name=alpha");
  }
}
