package dev.mosey.tools.caller;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CallerTest {
  @TempDir Path tempDir;
  private Path link;

  @BeforeEach
  void createDirectories() throws IOException {
    Files.createDirectories(tempDir.resolve("disk/ann/data"));
    Files.createDirectories(tempDir.resolve("home"));
    Files.writeString(tempDir.resolve("disk/notes"), "beside the disk's folder");
    link = Files.createSymbolicLink(tempDir.resolve("home/ann"), tempDir.resolve("disk/ann"));
  }

  private Caller callerIn(Path directory) {
    return new Caller(
        Map.of("HOME", "/"), directory, null, null, null, Caller.Terminal.NONE, Signals.NONE);
  }

  @Test
  void resolvesFilePathsLikeKernel() {
    assertThat(callerIn(link).resolveFile("./data/x")).isEqualTo(link.resolve("data/x"));
    assertThat(callerIn(link).resolveFile("data/../x")).isEqualTo(link.resolve("x"));
    assertThat(callerIn(link).resolveFile("../notes")).exists();
    assertThat(callerIn(link).resolveFile("../new/../x"))
        .isEqualTo(link.resolve("../new/../x").normalize());
    assertThat(callerIn(Path.of("/")).resolveFile("..")).isEqualTo(Path.of("/"));
  }

  @Test
  void resolvesDirectoryPathsLikeCd() {
    assertThat(callerIn(link).resolveDirectory("..")).isEqualTo(tempDir.resolve("home"));
    assertThat(callerIn(link).resolveDirectory("data")).isEqualTo(link.resolve("data"));
  }

  @Test
  void usesPwdOnlyWhenValid() throws Exception {
    Path physicalPath = tempDir.resolve("disk/ann");
    Process process = new ProcessBuilder("cat").directory(physicalPath.toFile()).start();
    for (String invalidPwd :
        List.of("", "disk", tempDir + "/home", tempDir + "/home/../home/ann")) {
      assertThat(
              CallerEnvironment.logicalDirectory(
                  process.pid(), physicalPath, Map.of("PWD", invalidPwd)))
          .isEqualTo(physicalPath);
    }
    assertThat(
            CallerEnvironment.logicalDirectory(
                process.pid(), physicalPath, Map.of("PWD", link.toString())))
        .isEqualTo(link);
    process.destroy();
  }

  @Test
  void reportsMissingHomeDirectoryWithHint() {
    String originalHome = System.setProperty("user.home", "?");
    try {
      CliRunner.CliResult result =
          new CliRunner(tempDir).withoutEnv("HOME").withoutEnv("MOSEY_TOKEN").run("mosq");
      assertThat(result.err())
          .isEqualTo(
              """
              mosq: cannot determine your home directory
              hint: set HOME, or XDG_STATE_HOME and XDG_CONFIG_HOME
              """);
    } finally {
      System.setProperty("user.home", originalHome);
    }
  }

  @Test
  void reportsInvalidPathInEnvironment() {
    CliRunner.CliResult result =
        new CliRunner(tempDir).withoutEnv("MOSEY_TOKEN").withEnv("HOME", "/caf\udce9").run("mosq");
    assertThat(result.status()).isEqualTo(2);
    assertThat(result.err()).contains("invalid file name '", "'\nhint: ");
  }
}
