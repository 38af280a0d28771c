package dev.mosey.tools.submit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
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
  void stubResponses() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
  }

  private CliResult submit(String script, String options) throws IOException {
    Files.writeString(directory.resolve("job.sh"), script);
    node.on("HEAD /blobs/" + sha256(script), 200, "");
    return cli.run("mosq submit --export none " + options);
  }

  private JsonValue submitAndReadBody(String script, String options) throws IOException {
    assertThat(submit(script, options)).isEqualTo(new CliResult(0, "alpha.19\n", ""));
    return JsonText.parse(node.requests().getLast().body());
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
  void commandLineOverridesScriptDirectives() throws IOException {
    String script =
        """
        #!/bin/sh
        # a remark
        #MOSEY -c 4 --time-limit 2h # long
        #MOSEY --name "a night's work" --on alpha --need gpu=2,licence --where ssd,fast\\ one
        #MOSEY --env A=1 --env 'B=two words' --idle-limit 5m

        echo "$1"
        """;
    JsonValue body = submitAndReadBody(script, "--on beta --env A=3 --script job.sh -- first --on");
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
  void moveAutoDefersToScriptDirective(String options, String expectedMode) throws IOException {
    String script = "#MOSEY --move checkpoint\ntrue\n";
    assertThat(submitAndReadBody(script, options + " --script job.sh").text("move"))
        .isEqualTo(expectedMode);
  }

  @Test
  void readsScriptFromStdin() throws IOException {
    JsonValue body = submitAndReadBody("echo $1\n", "--hold --script job.sh");
    assertThat(body.texts("command")).containsExactly("job.sh");
    cli.withStdin("echo $1\n").run("mosq submit --script - -- x");
    body = JsonText.parse(node.requests().getLast().body());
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
  void reportsInvalidDirectiveWithFileAndLine(String line, int status, String message)
      throws IOException {
    CliResult result =
        submit("#!/bin/sh\n#MOSEY --name a\n#MOSEY " + line + "\n", "--script job.sh");
    assertThat(result.err()).startsWith("mosq: job.sh:3: " + message);
    assertThat(result.status()).isEqualTo(status);
    assertThat(node.requestLines()).doesNotContain("POST /jobs");
  }

  @Test
  void warnsAboutDirectiveAfterFirstCommand() throws IOException {
    CliResult result = submit("true\n#MOSEY --name a\n", "--script job.sh");
    assertThat(result)
        .isEqualTo(
            new CliResult(
                0, "alpha.19\n", "mosq: job.sh:2: ignoring options after the first command\n"));
    assertThat(JsonText.parse(node.requests().getLast().body()).has("name")).isFalse();
  }

  /** The interpreter receives UTF-8 with LF line endings and no BOM. */
  @ParameterizedTest
  @CsvSource({"UTF-8, false", "UTF-8, true", "UTF-16LE, true", "UTF-16BE, true", "UTF-16LE, false"})
  void convertsWindowsScriptToUnixFormat(String encoding, boolean hasBom) throws IOException {
    String script = "#!/bin/sh\n#MOSEY --name Größe\necho Größe\n";
    String windowsText = (hasBom ? "\ufeff" : "") + script.replace("\n", "\r\n");
    Files.write(directory.resolve("job.py"), windowsText.getBytes(Charset.forName(encoding)));
    node.on("HEAD /blobs/" + sha256(script), 200, "");
    assertThat(cli.run("mosq submit --script job.py"))
        .isEqualTo(new CliResult(0, "alpha.19\n", ""));
    JsonValue body = JsonText.parse(node.requests().getLast().body());
    assertThat(body.get("script").text("sha256")).isEqualTo(sha256(script));
    assertThat(body.text("name")).isEqualTo("Größe");
  }

  @Test
  void convertsMixedLineEndingsWithWarning() throws IOException {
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
  void rejectsTypographicCharactersInDirective(String line, String message) throws IOException {
    CliResult result = submit("#!/bin/sh\n" + line.translateEscapes() + "\n", "--script job.sh");
    assertThat(result.err()).startsWith("mosq: job.sh:2: found " + message).contains("type it");
    assertThat(result.status()).isEqualTo(2);
  }

  @Test
  void allowsTypographicCharactersInsideQuotes() throws IOException {
    assertThat(
            submitAndReadBody("#MOSEY --name \"Anna’s – “x”\"\ntrue\n", "--script job.sh")
                .text("name"))
        .isEqualTo("Anna’s – “x”");
  }
}
