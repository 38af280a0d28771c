package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/** Tests the usage errors of mosd and mos_checkconf in-process. */
class WrongUsageTest {
  @TempDir Path directory;

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(
      resources = "wrong-usage.txt",
      delimiter = '|',
      quoteCharacter = '`',
      nullValues = "none")
  void isAnsweredInOneLine(String line, int status, String message, String hint) {
    Map<String, String> environment = new HashMap<>();
    environment.put("MOSEY_KEY_DIR", directory.toString());
    String[] words = line.split(" ");
    if (words[0].contains("=")) {
      environment.put(words[0].split("=")[0], words[0].split("=")[1]);
      words = Arrays.copyOfRange(words, 1, words.length);
    }
    String[] arguments = Arrays.copyOfRange(words, 1, words.length);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    int ended;
    try (PrintStream said = new PrintStream(out, true, StandardCharsets.UTF_8);
        PrintStream wrong = new PrintStream(err, true, StandardCharsets.UTF_8)) {
      ended =
          words[0].equals("mosd")
              ? MosdMain.run(arguments, environment, said, wrong, daemon -> {})
              : CheckConfMain.run(arguments, environment, said, wrong);
    }
    assertThat(err.toString(StandardCharsets.UTF_8))
        .isEqualTo(words[0] + ": " + message + "\n" + (hint == null ? "" : "hint: " + hint + "\n"));
    assertThat(ended).isEqualTo(status);
    assertThat(out.size()).isZero();
  }
}
