package dev.mosey.tools.submit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.text.Marks;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EntryListTest extends ToolTestBase {
  @BeforeEach
  void stubResponses() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
  }

  private CliResult submit(byte[] list, String... extraOptions) throws IOException {
    Files.write(directory.resolve("names"), list);
    String options = String.join(" ", extraOptions);
    return cli.run("mosq submit --each-line names" + options + " -- ls -d data/{}");
  }

  private List<String> sentEntries() {
    return JsonText.parse(node.requests().getLast().body()).texts("entries");
  }

  @Test
  void skipsEmptyLines() throws IOException {
    CliResult result = submit("a\n\n \nb\n\n".getBytes(StandardCharsets.UTF_8));
    assertThat(result)
        .isEqualTo(new CliResult(0, "alpha.19\n", "mosq: names: skipped 2 empty lines\n"));
    assertThat(sentEntries()).containsExactly("a", "b");
    assertThat(submit("\n\r\n".getBytes(StandardCharsets.UTF_8)).err()).contains("no tasks to run");
  }

  @Test
  void preservesSurroundingWhitespaceWithWarning() throws IOException {
    CliResult result = submit("a\nb c \n\u00a0\n\td\u00a0\n".getBytes(StandardCharsets.UTF_8));
    assertThat(sentEntries()).containsExactly("a", "b c ", "\td\u00a0");
    assertThat(result.err())
        .isEqualTo(
            """
            mosq: names: skipped 1 empty line
            mosq: names: keeping leading or trailing whitespace in 'b c ' on line 2 (and in 1 more)
            """);
  }

  @Test
  void decodesWindowsTextFile() throws IOException {
    submit("\ufeffGröße 1.txt\r\nb\r\n".getBytes(StandardCharsets.UTF_16LE));
    assertThat(sentEntries()).containsExactly("Größe 1.txt", "b");
  }

  @Test
  void readsLargeListCompletely() throws IOException {
    List<String> names = IntStream.range(0, 200_000).mapToObj(i -> "Größe " + i).toList();
    submit(String.join("\r\n", names).getBytes(StandardCharsets.UTF_8));
    assertThat(sentEntries()).isEqualTo(names);
    submit((String.join("\0", names) + "\0").getBytes(StandardCharsets.UTF_8), " --null");
    assertThat(sentEntries()).isEqualTo(names);
    String validLines = String.join("\n", names) + "\n";
    byte[] latin1Bytes = (validLines + "Größe").getBytes(StandardCharsets.ISO_8859_1);
    System.arraycopy(
        validLines.getBytes(StandardCharsets.US_ASCII), 0, latin1Bytes, 0, validLines.length());
    assertThat(submit(latin1Bytes).err()).startsWith("mosq: names:200001: ");
  }

  /** Splitting at the newline would run two tasks on nonexistent or unrelated files. */
  @Test
  void rejectsNulTerminatedNameWithoutNullOption() throws IOException {
    Files.writeString(directory.resolve("list"), "./a\nb\0");
    CliResult result = cli.run("mosq submit --each-line list -- rm {}");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).contains("list: not a text file: the last byte is NUL", "--null");
  }

  @Test
  void nulSeparatedEntriesMayContainAnyCharacter() throws IOException {
    for (String option : List.of(" --null", " -0")) {
      submit("\ufeffa\n\0 \0\0\"q\"\0last\r".getBytes(StandardCharsets.UTF_8), option);
      assertThat(sentEntries()).containsExactly("\ufeffa\n", " ", "\"q\"", "last\r");
    }
    assertThat(submit("a\nb\n".getBytes(StandardCharsets.UTF_8), " -0").err())
        .contains("contains no NUL bytes");
    assertThat(submit("ok\0caf\u00e9\0".getBytes(StandardCharsets.ISO_8859_1), " -0").err())
        .contains("names: 'caf\ufffd' is not valid UTF-8");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a\n\"b, c\"\n", "a\n\"b\"\"c\"\n", "a\n\"b\nc\"\n", "a\nx.txt;;\n"})
  void rejectsCsvQuotingAndSeparators(String list) throws IOException {
    Files.createFile(directory.resolve("x.txt"));
    assertThat(submit(list.getBytes(StandardCharsets.UTF_8)).err())
        .startsWith("mosq: names:2: ")
        .contains("looks like a CSV row or quoted cell")
        .contains("hint: save one column as plain text");
  }

  @Test
  void preservesQuotesInCommandsAndParameters() throws IOException {
    cli.withStdin("\"/opt/a b/run\"\n").run("mosq submit --each-line - -- sh -c {}");
    assertThat(sentEntries()).containsExactly("\"/opt/a b/run\"");
    cli.withStdin("\"a b\" \"c\"\nselect 1;\n").run("mosq submit --each-line - -- run {}");
    assertThat(sentEntries()).containsExactly("\"a b\" \"c\"", "select 1;");
  }

  @Test
  void asksNodeToSubstituteArrayIndex() {
    assertThat(cli.run("mosq submit --array 08-10 --env N={} -- echo frame {}").err()).isEmpty();
    assertThat(node.requests().getLast().body())
        .contains("\"array\":\"08-10\"", "\"placeholders\":true", "\"task_env\":{\"N\":\"{}\"}")
        .doesNotContain("entries");
    for (String arguments :
        List.of("-a 1-3 -- find . -exec ls {} +", "-a 1-3 -- echo", "--env N={} -- echo {}")) {
      cli.run("mosq submit " + arguments);
      assertThat(node.requests().getLast().body())
          .doesNotContain("placeholders", "entries", "task_env");
    }
  }

  @Test
  void listsIndicesIfNodeRejectsPlaceholders() {
    node.on("POST /jobs", 400, "{\"title\":\"unknown field\"}");
    cli.run("mosq submit true"); // Consumes the default response.
    cli.run("mosq submit --array 02-06:2 -- echo frame {}");
    assertThat(sentEntries()).containsExactly("02", "04", "06");
  }

  @Test
  void warnsAboutSeparatorWithoutEach() {
    assertThat(cli.run("mosq submit -- echo {} ::: a").err()).contains("add --each");
    assertThat(cli.run("mosq submit -- parallel echo ::: a").err()).isEmpty();
  }

  @Test
  void warnsAboutPossibleHeaderLine() throws IOException {
    Files.createFile(directory.resolve("x.txt"));
    assertThat(submit("Name\nx.txt\nx.txt\n".getBytes(StandardCharsets.UTF_8)).err())
        .isEqualTo(
            "mosq: names: the first line, 'Name', may be a header: unlike the other lines it is not"
                + " a file name; it still runs as a task\n");
  }

  private List<String> sentCommands() {
    JsonValue body = JsonText.parse(node.requests().getLast().body());
    List<String> commands = new ArrayList<>();
    for (JsonValue values : body.get("values").items()) {
      Marks marks =
          new Marks(commands.size() + 1, values.items().stream().map(JsonValue::asText).toList());
      commands.add(JsonValue.of(new CommandTemplate(body.texts("command")).with(marks)).toString());
    }
    return commands;
  }

  /** The expected lists are what GNU parallel 20221122 runs. */
  @Test
  void combinesInputSourcesLikeGnuParallel() throws IOException {
    Files.writeString(directory.resolve("list"), "x\ny z\n");
    assertThat(cli.run("mosq submit --each -- echo {3}{1.} ::: a.b c ::: d :::: list").err())
        .isEmpty();
    assertThat(sentCommands())
        .containsExactly(
            "[\"echo\",\"xa\"]", "[\"echo\",\"y za\"]", "[\"echo\",\"xc\"]", "[\"echo\",\"y zc\"]");
    cli.run("mosq submit --each echo ::: a b c :::+ 1 2 ::: x");
    assertThat(sentCommands())
        .containsExactly("[\"echo\",\"a\",\"1\",\"x\"]", "[\"echo\",\"b\",\"2\",\"x\"]");
    cli.withStdin("p q\nr\n").run("mosq submit --each -a %1 echo {#}");
    assertThat(sentCommands()).containsExactly("[\"echo\",\"1\"]", "[\"echo\",\"2\"]");
    JsonValue body = JsonText.parse(node.requests().getLast().body());
    assertThat(body.text("array")).isEqualTo("1-2%1");
    assertThat(body.texts("command")).containsExactly("echo", "{#}");
    assertThat(body.has("commands")).isFalse();
  }

  @Test
  void passesParallelSyntaxThroughWithoutEachOption() {
    cli.run("mosq submit -- parallel echo {.} ::: a b");
    assertThat(JsonText.parse(node.requests().getLast().body()).texts("command"))
        .containsExactly("parallel", "echo", "{.}", ":::", "a", "b");
  }

  @Test
  void chunksContainOnlyConsecutiveIndices() {
    node.on("GET /nodes", "{\"items\":[{\"state\":\"up\",\"mode\":\"open\",\"cores\":2}]}");
    cli.run("mosq submit --array 1-5,9%3 --chunk 3 -- render -s {1} -e {-1}");
    assertThat(sentCommands())
        .containsExactly(
            "[\"render\",\"-s\",\"1\",\"-e\",\"3\"]",
            "[\"render\",\"-s\",\"4\",\"-e\",\"5\"]",
            "[\"render\",\"-s\",\"9\",\"-e\",\"9\"]");
    assertThat(JsonText.parse(node.requests().getLast().body()).text("array")).isEqualTo("1-3%3");
  }

  @Test
  void sendsCommandsToNodeThatRejectsValues() {
    try (FakeNode older = new FakeNode().on("POST /jobs", 400, "{}")) {
      cli.run("mosq submit --node " + older.url() + " --each echo ::: a");
      JsonValue body = JsonText.parse(older.requests().getLast().body());
      assertThat(body.get("commands")).hasToString("[[\"echo\",\"a\"]]");
      assertThat(body.members()).containsKey("template").doesNotContainKeys("command", "values");
    }
  }
}
