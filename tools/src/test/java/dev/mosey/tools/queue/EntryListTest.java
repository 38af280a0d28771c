package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.Typist.Seen;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EntryListTest extends ToolTestBase {
  @BeforeEach
  void prepareAnswers() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
  }

  private Seen submit(byte[] list, String... more) throws IOException {
    Files.write(directory.resolve("names"), list);
    String options = String.join(" ", more);
    return typist.types("mosq submit --each-line names" + options + " -- ls -d data/{}");
  }

  private List<String> sent() {
    return JsonText.parse(node.asked().getLast().body()).texts("entries");
  }

  @Test
  void anEmptyLineIsNoTask() throws IOException {
    Seen seen = submit("a\n\n \nb\n\n".getBytes(StandardCharsets.UTF_8));
    assertThat(seen).isEqualTo(new Seen(0, "alpha.19\n", "mosq: names: skipped 2 empty lines\n"));
    assertThat(sent()).containsExactly("a", "b");
    assertThat(submit("\n\r\n".getBytes(StandardCharsets.UTF_8)).err()).contains("no tasks to run");
  }

  @Test
  void spaceAroundANameStaysAndIsSaid() throws IOException {
    Seen seen = submit("a\nb c \n\u00a0\n\td\u00a0\n".getBytes(StandardCharsets.UTF_8));
    assertThat(sent()).containsExactly("a", "b c ", "\td\u00a0");
    assertThat(seen.err())
        .isEqualTo(
            """
            mosq: names: skipped 1 empty line
            mosq: names: keeping leading or trailing whitespace in 'b c ' on line 2 (and in 1 more)
            """);
  }

  @Test
  void aListOfWindowsHasTheSameNames() throws IOException {
    submit("\ufeffGröße 1.txt\r\nb\r\n".getBytes(StandardCharsets.UTF_16LE));
    assertThat(sent()).containsExactly("Größe 1.txt", "b");
  }

  @Test
  void aListThatIsReadInPartsComesWhole() throws IOException {
    List<String> names = IntStream.range(0, 200_000).mapToObj(i -> "Größe " + i).toList();
    submit(String.join("\r\n", names).getBytes(StandardCharsets.UTF_8));
    assertThat(sent()).isEqualTo(names);
    submit((String.join("\0", names) + "\0").getBytes(StandardCharsets.UTF_8), " --null");
    assertThat(sent()).isEqualTo(names);
    String broken = String.join("\n", names) + "\n";
    byte[] latin = (broken + "Größe").getBytes(StandardCharsets.ISO_8859_1);
    System.arraycopy(broken.getBytes(StandardCharsets.US_ASCII), 0, latin, 0, broken.length());
    assertThat(submit(latin).err()).startsWith("mosq: names:200001: ");
  }

  /** Splitting at the newline would run two tasks on nonexistent or unrelated files. */
  @Test
  void aSingleNameOfFindWithALineEndIsNotTakenForTwo() throws IOException {
    Files.writeString(directory.resolve("list"), "./a\nb\0");
    Seen seen = typist.types("mosq submit --each-line list -- rm {}");
    assertThat(seen.status()).isEqualTo(1);
    assertThat(seen.err()).contains("list: not a text file: the last byte is NUL", "--null");
  }

  @Test
  void betweenZerosANameMayHaveAnyLetter() throws IOException {
    for (String option : List.of(" --null", " -0")) {
      submit("\ufeffa\n\0 \0\0\"q\"\0last\r".getBytes(StandardCharsets.UTF_8), option);
      assertThat(sent()).containsExactly("\ufeffa\n", " ", "\"q\"", "last\r");
    }
    assertThat(submit("a\nb\n".getBytes(StandardCharsets.UTF_8), " -0").err())
        .contains("contains no NUL bytes");
    assertThat(submit("ok\0caf\u00e9\0".getBytes(StandardCharsets.ISO_8859_1), " -0").err())
        .contains("names: 'caf\ufffd' is not valid UTF-8");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a\n\"b, c\"\n", "a\n\"b\"\"c\"\n", "a\n\"b\nc\"\n", "a\nx.txt;;\n"})
  void whatASpreadsheetPutsAroundNamesIsRefused(String list) throws IOException {
    Files.createFile(directory.resolve("x.txt"));
    assertThat(submit(list.getBytes(StandardCharsets.UTF_8)).err())
        .startsWith("mosq: names:2: ")
        .contains("looks like a CSV row or quoted cell")
        .contains("hint: save one column as plain text");
  }

  @Test
  void quotesOfCommandsAndOfParametersStay() throws IOException {
    typist.input("\"/opt/a b/run\"\n").types("mosq submit --each-line - -- sh -c {}");
    assertThat(sent()).containsExactly("\"/opt/a b/run\"");
    typist.input("\"a b\" \"c\"\nselect 1;\n").types("mosq submit --each-line - -- run {}");
    assertThat(sent()).containsExactly("\"a b\" \"c\"", "select 1;");
  }

  @Test
  void ofAnArrayTheIndexIsPutIn() {
    assertThat(typist.types("mosq submit --array 2-6:2 -- echo frame {}").err()).isEmpty();
    assertThat(sent()).containsExactly("2", "4", "6");
    assertThat(typist.types("mosq submit --array 1-3 -- find . -exec ls {} +").err())
        .isEqualTo("mosq: {} is passed to the command unchanged; use $MOSEY_TASK for the index\n");
    assertThat(sent()).isEmpty();
    typist.types("mosq submit --array 1-3 -- echo frame");
    assertThat(sent()).isEmpty();
  }

  @Test
  void aHeadingIsSaidToBeATask() throws IOException {
    Files.createFile(directory.resolve("x.txt"));
    assertThat(submit("Name\nx.txt\nx.txt\n".getBytes(StandardCharsets.UTF_8)).err())
        .isEqualTo(
            "mosq: names: the first line, 'Name', may be a header: unlike the other lines it is not"
                + " a file name; it still runs as a task\n");
  }

  private List<String> commands() {
    return JsonText.parse(node.asked().getLast().body()).get("commands").items().stream()
        .map(Object::toString)
        .toList();
  }

  /** The expected lists are what GNU parallel 20221122 runs. */
  @Test
  void valuesBehindTheCommandAreCombinedAsGnuParallelDoes() throws IOException {
    Files.writeString(directory.resolve("list"), "x\ny z\n");
    assertThat(typist.types("mosq submit --each -- echo {3}{1.} ::: a.b c ::: d :::: list").err())
        .isEmpty();
    assertThat(commands())
        .containsExactly(
            "[\"echo\",\"xa\"]", "[\"echo\",\"y za\"]", "[\"echo\",\"xc\"]", "[\"echo\",\"y zc\"]");
    typist.types("mosq submit --each echo ::: a b c :::+ 1 2 ::: x");
    assertThat(commands())
        .containsExactly("[\"echo\",\"a\",\"1\",\"x\"]", "[\"echo\",\"b\",\"2\",\"x\"]");
    typist.input("p q\nr\n").types("mosq submit --each -a %1 echo {#}");
    assertThat(commands()).containsExactly("[\"echo\",\"1\"]", "[\"echo\",\"2\"]");
    JsonValue sent = JsonText.parse(node.asked().getLast().body());
    assertThat(sent.text("array")).isEqualTo("1-2%1");
    assertThat(sent.texts("template")).containsExactly("echo", "{#}");
    assertThat(sent.has("command")).isFalse();
  }

  @Test
  void withoutASwitchTheseWordsAreTheProgramsOwn() {
    typist.types("mosq submit -- parallel echo {.} ::: a b");
    assertThat(JsonText.parse(node.asked().getLast().body()).texts("command"))
        .containsExactly("parallel", "echo", "{.}", ":::", "a", "b");
  }

  @Test
  void aChunkHasNeighboursOnly() {
    node.on("GET /nodes", "{\"items\":[{\"state\":\"up\",\"mode\":\"open\",\"cores\":2}]}");
    typist.types("mosq submit --array 1-5,9%3 --chunk 3 -- render -s {1} -e {-1}");
    assertThat(commands())
        .containsExactly(
            "[\"render\",\"-s\",\"1\",\"-e\",\"3\"]",
            "[\"render\",\"-s\",\"4\",\"-e\",\"5\"]",
            "[\"render\",\"-s\",\"9\",\"-e\",\"9\"]");
    assertThat(JsonText.parse(node.asked().getLast().body()).text("array")).isEqualTo("1-3%3");
  }
}
