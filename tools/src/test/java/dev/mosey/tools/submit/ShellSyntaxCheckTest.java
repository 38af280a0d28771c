package dev.mosey.tools.submit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the errors and warnings for shell syntax in a command that runs without a shell. */
class ShellSyntaxCheckTest {
  @TempDir Path directory;
  private final FakeNode node = new FakeNode();
  private CliRunner cli;

  @BeforeEach
  void setUp() throws IOException {
    cli = new CliRunner(directory).withNode(node).withEnv("PATH", "/usr/bin:/bin");
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
    Files.writeString(directory.resolve("job.sh"), "true\n");
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '!',
      quoteCharacter = '`',
      value = {
        "a | b ! run it with a shell: mosq submit -- sh -c 'a | b'",
        "echo 'x' >y ! run it with a shell: mosq submit -- sh -c 'echo '\\''x'\\'' >y'",
        "ls -l ! remove the quotes: mosq submit -- ls -l"
      })
  void rejectsCommandLineInSingleArgumentWithHint(String line, String hint) {
    assertThat(cli.runArgs(List.of("mosq", "submit", line)))
        .isEqualTo(
            new CliResult(
                2,
                "",
                "mosq: command not found: '"
                    + line
                    + "' was passed as a single word\nhint: "
                    + hint
                    + "\n"));
    assertThat(node.requests()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '!',
      quoteCharacter = '`',
      value = {
        "job.sh ! 'job.sh' is not on your PATH; the file in this directory is ./job.sh",
        "./job.sh ! './job.sh' is not executable",
        "cd data ! 'cd' is a shell builtin or keyword",
        "A=1 ./x ! 'A=1' is not a command"
      })
  void acceptsSuspiciousCommandWithWarning(String line, String note) {
    CliResult result = cli.run("mosq submit " + line);
    assertThat(result.out()).isEqualTo("alpha.19\n");
    assertThat(result.err()).startsWith("mosq: " + note + "\nhint: ");
  }

  @Test
  void acceptsOrdinaryCommandWithoutWarning() {
    for (String line : List.of("ls -l", "./ls", "/opt/elsewhere/run", "nowhere", "sh -c a|b")) {
      assertThat(cli.run("mosq submit " + line)).isEqualTo(new CliResult(0, "alpha.19\n", ""));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "module load gcc, before you submit",
    "-t 30 true, 30m",
    "-p gpu true, --where",
    "--gres=gpu:1 true, --need",
    "-d afterok:1 true, --after",
    "-n 4 true, --cores",
    "-o out.txt true, --stdout"
  })
  void explainsSlurmHabits(String line, String advice) {
    assertThat(cli.run("mosq submit " + line).err()).contains(advice);
  }
}
