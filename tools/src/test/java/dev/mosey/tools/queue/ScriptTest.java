package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.Typist.Seen;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScriptTest extends ToolTestBase {
  @BeforeEach
  void prepareAnswers() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
  }

  private Seen submit(String script, String typed) throws IOException {
    Files.writeString(directory.resolve("job.sh"), script);
    node.on("HEAD /blobs/" + sha256(script), 200, "");
    return typist.types("mosq submit --export none " + typed);
  }

  private JsonValue taken(String script, String typed) throws IOException {
    assertThat(submit(script, typed)).isEqualTo(new Seen(0, "alpha.19\n", ""));
    return JsonText.parse(node.asked().getLast().body());
  }

  private static String sha256(String text) {
    try {
      byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void itsLinesAreOptionsAndWhatIsTypedTakesTheirPlace() throws IOException {
    String script =
        """
        #!/bin/sh
        # a remark
        #MOSEY -c 4 --time-limit 2h # long
        #MOSEY --name "a night's work" --on alpha --need gpu=2,licence --where ssd,fast\\ one
        #MOSEY --env A=1 --env 'B=two words' --idle-limit 5m

        echo "$1"
        """;
    JsonValue body = taken(script, "--on beta --env A=3 --script job.sh -- first --on");
    assertThat(body.texts("command")).containsExactly("job.sh", "first", "--on");
    assertThat(body.get("script"))
        .hasToString("{\"sha256\":\"" + sha256(script) + "\",\"bytes\":" + script.length() + "}");
    assertThat(body.text("name")).isEqualTo("a night's work");
    assertThat(body.get("resources")).hasToString("{\"cores\":4,\"gpu\":2,\"licence\":1}");
    assertThat(body.texts("where")).containsExactly("ssd", "fast one");
    assertThat(body.text("time_limit_seconds")).isEqualTo("7200");
    assertThat(body.text("idle_limit_seconds")).isEqualTo("300");
    assertThat(body.texts("on")).containsExactly("beta");
    assertThat(body.get("env")).hasToString("{\"A\":\"3\",\"B\":\"two words\"}");
  }

  @ParameterizedTest
  @CsvSource({"--move auto, checkpoint", "--hold, checkpoint", "--move never, never"})
  void moveAutoIsWhatTheScriptSays(String typed, String moves) throws IOException {
    String script = "#MOSEY --move checkpoint\ntrue\n";
    assertThat(taken(script, typed + " --script job.sh").text("move")).isEqualTo(moves);
  }

  @Test
  void standardInputCanBeTheScript() throws IOException {
    JsonValue body = taken("echo $1\n", "--hold --script job.sh");
    assertThat(body.texts("command")).containsExactly("job.sh");
    typist.input("echo $1\n").types("mosq submit --script - -- x");
    body = JsonText.parse(node.asked().getLast().body());
    assertThat(body.texts("command")).containsExactly("script", "x");
    assertThat(body.get("script").text("sha256")).isEqualTo(sha256("echo $1\n"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "--cors 4 | 2 | unknown option --cors",
        "--time-limit soon | 2 | invalid value 'soon' for --time-limit ",
        "-a 9-1 | 2 | an array range needs ",
        "--name \"a b | 2 | missing closing \"",
        "--name b | 2 | --name was given more than once",
        "--need gpu=x | 2 | invalid value 'gpu=x' for --need: expected NAME or NAME=N",
        "--stdin nowhere | 1 | no such file: 'nowhere'",
        "--wait | 2 | --wait cannot be used in a script",
        "-o json | 2 | --output cannot be used in a script",
        "echo | 2 | 'echo' is not an option"
      })
  void whatIsWrongInItIsNamedWithFileAndLine(String line, int status, String message)
      throws IOException {
    Seen seen = submit("#!/bin/sh\n#MOSEY --name a\n#MOSEY " + line + "\n", "--script job.sh");
    assertThat(seen.err()).startsWith("mosq: job.sh:3: " + message);
    assertThat(seen.status()).isEqualTo(status);
    assertThat(node.lines()).doesNotContain("POST /jobs");
  }

  @Test
  void aLineBehindTheFirstCommandIsNoOptionAndThatIsSaid() throws IOException {
    Seen seen = submit("true\n#MOSEY --name a\n", "--script job.sh");
    assertThat(seen)
        .isEqualTo(
            new Seen(
                0, "alpha.19\n", "mosq: job.sh:2: ignoring options after the first command\n"));
    assertThat(JsonText.parse(node.asked().getLast().body()).has("name")).isFalse();
  }

  /** The interpreter receives UTF-8 with LF line endings and no BOM. */
  @ParameterizedTest
  @CsvSource({"UTF-8, false", "UTF-8, true", "UTF-16LE, true", "UTF-16BE, true", "UTF-16LE, false"})
  void aScriptOfWindowsIsKeptAsOneOfUnix(String encoding, boolean marked) throws IOException {
    String script = "#!/usr/bin/python3\n#MOSEY --name Größe\nprint('Größe')\n";
    String saved = (marked ? "\ufeff" : "") + script.replace("\n", "\r\n");
    Files.write(directory.resolve("job.py"), saved.getBytes(Charset.forName(encoding)));
    node.on("HEAD /blobs/" + sha256(script), 200, "");
    assertThat(typist.types("mosq submit --script job.py"))
        .isEqualTo(new Seen(0, "alpha.19\n", ""));
    JsonValue body = JsonText.parse(node.asked().getLast().body());
    assertThat(body.get("script").text("sha256")).isEqualTo(sha256(script));
    assertThat(body.text("name")).isEqualTo("Größe");
  }

  @Test
  void oneLineThatEndsAsInWindowsIsMendedAndSaid() throws IOException {
    String script = "#!/bin/sh\ncd data\ntrue\n";
    node.on("HEAD /blobs/" + sha256(script), 200, "");
    assertThat(submit("#!/bin/sh\ncd data\r\ntrue\n", "--script job.sh").err())
        .isEqualTo("mosq: job.sh:2: mixed line endings; converted Windows line endings to Unix\n");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "#MOSEY –c 4 | a typographic dash (U+2013) at '–c 4'",
        "#MOSEY —time-limit 2h | a typographic dash (U+2014) at '—time-limit 2h'",
        "#MOSEY --name “a b” | a typographic quote (U+201C) at '“a b”'",
        "#MOSEY\u00a0-c 4 | a typographic space (U+00A0) at",
        "#MOSEY -c\u00a04 | a typographic space (U+00A0) at"
      })
  void whatAWordProcessorMadeOfAnOptionIsRefused(String line, String message) throws IOException {
    Seen seen = submit("#!/bin/sh\n" + line.translateEscapes() + "\n", "--script job.sh");
    assertThat(seen.err()).startsWith("mosq: job.sh:2: found " + message).contains("type it");
    assertThat(seen.status()).isEqualTo(2);
  }

  @Test
  void withinQuotesAnySignIsMeant() throws IOException {
    assertThat(taken("#MOSEY --name \"Anna’s – “x”\"\ntrue\n", "--script job.sh").text("name"))
        .isEqualTo("Anna’s – “x”");
  }
}
