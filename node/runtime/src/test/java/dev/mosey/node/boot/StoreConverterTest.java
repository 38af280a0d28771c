package dev.mosey.node.boot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class StoreConverterTest {
  @TempDir Path directory;

  @Test
  void reportsMissingUrlAndUnknownEngine() throws IOException {
    assertThat(runMosd("--convert-store", "postgresql"))
        .startsWith("2\nmosd: --convert-store needs mosd.store.postgresql.url, which is not set\n");
    assertThat(runMosd("--convert-store", "mysql"))
        .isEqualTo(
            """
            2
            mosd: invalid value 'mysql' for --convert-store: expected one of embedded, postgresql
            hint: see 'mosd --help'
            """);
  }

  @Test
  void reportsUnreachableDatabaseConcisely() throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("mosd.conf"),
            """
            mosd.store.postgresql {
              url = "jdbc:postgresql://127.0.0.1:1/none"
              connect-timeout = 300ms
              open-timeout = 1s
              right = 1s
            }
            """);
    String result = runMosd("--convert-store", "postgresql", "--config", file.toString());
    assertThat(result)
        .startsWith("1\nmosd: the database jdbc:postgresql://127.0.0.1:1/none is unavailable: ");
    assertThat(result.lines()).hasSize(3);
  }

  private String runMosd(String... arguments) throws IOException {
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    String[] allArguments = new String[arguments.length + 4];
    System.arraycopy(arguments, 0, allArguments, 4, arguments.length);
    allArguments[0] = "--name";
    allArguments[1] = "alpha";
    allArguments[2] = "--data";
    allArguments[3] = directory.resolve("data").toString();
    try (PrintStream errStream = new PrintStream(err, true, UTF_8)) {
      int exitCode =
          MosdMain.run(
              allArguments,
              Map.of("HOME", directory.toString()),
              new PrintStream(PrintStream.nullOutputStream(), true, UTF_8),
              errStream,
              daemon -> {
                throw new IllegalStateException("the daemon must not start");
              });
      return exitCode + "\n" + err.toString(UTF_8);
    }
  }
}
