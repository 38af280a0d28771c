package dev.mosey.tools;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Command;
import dev.mosey.tools.Typist.Seen;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

class WrongInputTest extends ToolTestBase {
  @BeforeEach
  void prepareAnswersAndFiles() throws IOException {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[]}");
    node.on("GET /history?mine=true&limit=500", "{\"items\":[]}");
    Files.writeString(directory.resolve("empty"), "");
    Files.writeString(directory.resolve("x.wasm"), "\0asm\1\0\0\0");
    Files.writeString(directory.resolve("plain"), "hello\n");
    Files.writeString(directory.resolve("zero"), "a\0b\n");
    Files.write(directory.resolve("latin"), new byte[] {'x', '\n', (byte) 0xe9, '\n'});
    Files.createDirectory(directory.resolve("dir"));
  }

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(
      resources = "wrong-input.txt",
      delimiter = '|',
      quoteCharacter = '"',
      nullValues = "none")
  void isAnsweredWithOneLineAndAHint(String line, int status, String message, String hint) {
    Seen seen = typist.runs(words(line));
    String tool = line.substring(0, line.indexOf(' ') < 0 ? line.length() : line.indexOf(' '));
    String said = tool + ": " + repeated(message) + "\n";
    String expected = said + (hint == null ? "" : "hint: " + hint + "\n");
    expected = repeated(expected);
    assertThat(seen).isEqualTo(new Seen(status, "", expected));
  }

  private static List<String> words(String line) {
    return Arrays.stream(line.strip().split(" +"))
        .map(word -> word.equals("''") ? "" : repeated(word))
        .map(word -> word.replace("\\s", " ").replace("\\n", "\n").replace("\\e", "\033"))
        .toList();
  }

  /** Expands repetitions: {@code {9x}} becomes nine x characters. */
  private static String repeated(String text) {
    return Pattern.compile("\\{(\\d+)x\\}")
        .matcher(text)
        .replaceAll(found -> "x".repeat(Integer.parseInt(found.group(1))));
  }

  @Test
  void eachToolAndEachVerbIsInTheTable() throws IOException {
    List<String> lines;
    try (InputStream in = WrongInputTest.class.getResourceAsStream("wrong-input.txt")) {
      lines = new String(in.readAllBytes(), StandardCharsets.UTF_8).lines().toList();
    }
    for (String name : Tools.names()) {
      Command<CommandContext> tool = Tools.find(name);
      assertThat(lines).as(name).anyMatch(line -> (line + " ").startsWith(name + " "));
      for (Command<CommandContext> verb : tool.verbs()) {
        String typed = name + " " + verb.name() + " ";
        assertThat(lines).as(typed).anyMatch(line -> line.startsWith(typed));
      }
    }
  }

  @Test
  void wordsThatCantBeTypedInATableAreUsageToo() {
    Seen nothing = typist.runs(List.of("mosq", "submit", "--", ""));
    assertThat(nothing.status()).isEqualTo(2);
    assertThat(nothing.err()).startsWith("mosq: no command given\nhint: ");
    assertThat(typist.runs(List.of("mosq", "submit", "-J", "a\nb", "true")))
        .isEqualTo(
            new Seen(2, "", "mosq: --name must be one line of at most 200 printable characters\n"));
  }

  @Test
  void aTuneThatTheNodesRefuseWasTypedWrong() {
    node.on("PATCH /tunes", 422, "{\"title\":\"there is no tune 'foo'\",\"hint\":\"tune\"}");
    assertThat(typist.types("tune --set foo=1"))
        .isEqualTo(new Seen(2, "", "tune: there is no tune 'foo'\nhint: tune\n"));
  }

  @Test
  void aTuneInPlaceOfAVerbIsToldHowItIsSet() {
    for (String typed : List.of("lease.never 600", "lease.never=600")) {
      assertThat(typist.types("tune " + typed).err())
          .endsWith("\nhint: did you mean tune --set lease.never=600?\n");
    }
    assertThat(typist.types("tune shwo").err()).endsWith("did you mean tune show?\n");
    assertThat(typist.types("tune nothing").err())
        .endsWith("run 'tune --help' to list the subcommands\n");
  }

  @Test
  void nobodyListensThere() {
    typist.without("MOSEY_NODE");
    assertThat(typist.types("mosq --node http://127.0.0.1:1 list"))
        .isEqualTo(
            new Seen(
                3,
                "",
                """
                mosq: no node is reachable (http://127.0.0.1:1: connection refused)
                hint: run 'mosixd status' to list your nodes on this machine
                """));
    assertThat(typist.types("mosps --node http://127.0.0.1:1 --json"))
        .isEqualTo(
            new Seen(
                3,
                "{\"error\":{\"code\":\"unreached\",\"message\":\"no node is reachable"
                    + " (http://127.0.0.1:1: connection refused)\",\"hint\":\"run 'mosixd status'"
                    + " to list your nodes on this machine\"}}\n",
                ""));
  }

  @Test
  void aWrongKeyIsSaidAsTheNodeSaysIt() {
    node.on(
        "GET /tunes",
        401,
        "{\"title\":\"this is not the cluster's key\",\"code\":\"unauthorised\",\"hint\":\"ask\"}");
    assertThat(typist.types("tune"))
        .isEqualTo(new Seen(1, "", "tune: this is not the cluster's key\nhint: ask\n"));
  }

  @Test
  void aDamagedTokenIsNotSent() throws IOException {
    typist.without("MOSEY_TOKEN");
    Path keys = Files.createDirectories(directory.resolve(".config/mosey"));
    Files.writeString(keys.resolve("token"), "a\nb\n");
    assertThat(typist.types("tune").err())
        .isEqualTo(
            "tune: the token in "
                + keys.resolve("token")
                + " is corrupt\nhint: run 'moskey join' to replace it\n");
    assertThat(node.asked()).isEmpty();
  }

  @Test
  void somethingElseThanANodeAnswers() {
    node.on("GET /tunes", 200, "<html>hello</html>");
    assertThat(typist.types("tune").err())
        .isEqualTo(
            "tune: unexpected response from "
                + node.url()
                + ": not valid JSON\nhint: check that the address belongs to a Mosey node\n");
  }

  @Test
  void anOddFormatInTheEnvironmentIsNamed() {
    assertThat(typist.with("MOSEY_FORMAT", "xml").types("mosq list"))
        .isEqualTo(
            new Seen(
                2,
                "",
                "mosq: invalid value 'xml' for MOSEY_FORMAT: expected table, wide, json or"
                    + " quiet\n"));
  }
}
