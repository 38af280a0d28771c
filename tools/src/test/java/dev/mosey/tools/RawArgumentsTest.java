package dev.mosey.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests non-ASCII arguments by running the tools in a separate JVM. */
class RawArgumentsTest {
  private static final String MAIN = "dev.mosey.tools.Main";
  private static final String HINT =
      "hint: arguments must be UTF-8; if this is a file name, rename the file\n";

  @TempDir Path directory;
  private final FakeNode node = new FakeNode();

  @AfterEach
  void stop() {
    node.close();
  }

  /**
   * Runs a command line in a shell, which can pass invalid UTF-8. The shell function {@code tool}
   * starts a Mosey tool.
   */
  private CliResult runInShell(String locale, String line) throws Exception {
    String tool = "tool() { exec \"$0\" -XX:TieredStopAtLevel=1 " + MAIN + " \"$@\"; }\n";
    String java = Path.of(System.getProperty("java.home"), "bin/java").toString();
    ProcessBuilder builder =
        new ProcessBuilder("sh", "-c", tool + line, java).directory(directory.toFile());
    builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    builder.environment().keySet().removeAll(List.of("MOSEY_FORMAT", "JAVA_TOOL_OPTIONS"));
    builder.environment().put("LC_ALL", locale);
    builder.environment().put("MOSEY_NODE", node.url());
    builder.environment().put("MOSEY_TOKEN", "secret");
    Process process = builder.start();
    process.getOutputStream().close();
    String out = new String(process.getInputStream().readAllBytes(), UTF_8);
    String err = new String(process.getErrorStream().readAllBytes(), UTF_8);
    return new CliResult(process.waitFor(), out, err);
  }

  @Test
  void rejectsInvalidUtf8Argument() throws Exception {
    String argument = "\"$(printf 'a\\351')\"";
    String message = ": 'a\ufffd' is not valid UTF-8\n" + HINT;
    assertThat(runInShell("C.UTF-8", "tool mosq submit -- echo " + argument))
        .isEqualTo(new CliResult(2, "", "mosq" + message));
    assertThat(runInShell("C.UTF-8", "tool mosrun echo " + argument))
        .isEqualTo(new CliResult(125, "", "mosrun" + message));
    assertThat(node.requests()).isEmpty();
  }

  /**
   * A literal U+FFFD is valid input, although the JVM also substitutes that character for
   * undecodable bytes.
   */
  @ParameterizedTest
  @ValueSource(strings = {"C", "C.UTF-8"})
  void preservesUtf8ArgumentsInAnyLocale(String locale) throws Exception {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    String octal = "\"$(printf 'caf\\303\\251 \\357\\277\\275')\"";
    assertThat(runInShell(locale, "tool mosq submit -- echo " + octal + " ''"))
        .isEqualTo(new CliResult(0, "alpha.1\n", ""));
    assertThat(node.requests().getLast().body())
        .contains("\"command\":[\"echo\",\"caf\u00e9 \ufffd\",\"\"]");
  }

  @ParameterizedTest
  @CsvSource({"mosq submit -- true, 2", "mosrun true, 125"})
  void rejectsWorkingDirectoryWithInvalidUtf8Name(String commandLine, int status) throws Exception {
    CliResult result =
        runInShell("C.UTF-8", "perl -e 'mkdir qq(b\\351)'; cd b*; tool " + commandLine);
    assertThat(result.err())
        .startsWith(commandLine.split(" ")[0] + ": cannot find the current directory by its path '")
        .contains("b\ufffd'\nhint: ");
    assertThat(result.status()).isEqualTo(status);
    assertThat(node.requests()).noneMatch(request -> request.line().contains("/jobs"));
  }
}
