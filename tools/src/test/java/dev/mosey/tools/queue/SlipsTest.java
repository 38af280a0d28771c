package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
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
class SlipsTest {
  @TempDir Path directory;
  private final FakeNode node = new FakeNode();
  private Typist typist;

  @BeforeEach
  void sitDown() throws IOException {
    typist = new Typist(directory).at(node).with("PATH", "/usr/bin:/bin");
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
  void aLineInOneWordIsRefusedWithHowItIsTyped(String line, String hint) {
    assertThat(typist.runs(List.of("mosq", "submit", line)))
        .isEqualTo(
            new Seen(
                2,
                "",
                "mosq: command not found: '"
                    + line
                    + "' was passed as a single word\nhint: "
                    + hint
                    + "\n"));
    assertThat(node.asked()).isEmpty();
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
  void whatMayBeAProgramElsewhereIsTakenWithAWord(String line, String note) {
    Seen seen = typist.types("mosq submit " + line);
    assertThat(seen.out()).isEqualTo("alpha.19\n");
    assertThat(seen.err()).startsWith("mosq: " + note + "\nhint: ");
  }

  @Test
  void aProgramIsTakenWithoutAWord() {
    for (String line : List.of("ls -l", "/opt/elsewhere/run", "nowhere", "sh -c a|b")) {
      assertThat(typist.types("mosq submit " + line)).isEqualTo(new Seen(0, "alpha.19\n", ""));
    }
  }
}
