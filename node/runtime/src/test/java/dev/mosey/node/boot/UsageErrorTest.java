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
class UsageErrorTest {
  @TempDir Path directory;

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(
      resources = "wrong-usage.txt",
      delimiter = '|',
      quoteCharacter = '`',
      nullValues = "none")
  void reportsUsageErrorInOneLine(String line, int status, String message, String hint) {
    Map<String, String> environment = new HashMap<>();
    environment.put("MOSEY_KEY_DIR", directory.toString());
    String[] tokens = line.split(" ");
    if (tokens[0].contains("=")) {
      environment.put(tokens[0].split("=")[0], tokens[0].split("=")[1]);
      tokens = Arrays.copyOfRange(tokens, 1, tokens.length);
    }
    String[] arguments = Arrays.copyOfRange(tokens, 1, tokens.length);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    int exitCode;
    try (PrintStream outStream = new PrintStream(out, true, StandardCharsets.UTF_8);
        PrintStream errStream = new PrintStream(err, true, StandardCharsets.UTF_8)) {
      exitCode =
          tokens[0].equals("mosd")
              ? MosdMain.run(arguments, environment, outStream, errStream, daemon -> {})
              : CheckConfMain.run(arguments, environment, outStream, errStream);
    }
    assertThat(err.toString(StandardCharsets.UTF_8))
        .isEqualTo(
            tokens[0] + ": " + message + "\n" + (hint == null ? "" : "hint: " + hint + "\n"));
    assertThat(exitCode).isEqualTo(status);
    assertThat(out.size()).isZero();
  }
}
