package dev.mosey.tools;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Command;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.command.CommandContext;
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

class InvalidInputTest extends ToolTestBase {
  @BeforeEach
  void prepareResponsesAndFiles() throws IOException {
    node.on("GET /jobs?mine=true&scope=cluster&*", "{\"items\":[]}");
    node.on("GET /history?mine=true&*", "{\"items\":[]}");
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
  void printsOneLineErrorAndHint(String line, int status, String message, String hint) {
    CliResult result = cli.runArgs(splitArguments(line));
    String tool = line.substring(0, line.indexOf(' ') < 0 ? line.length() : line.indexOf(' '));
    String errorLine = tool + ": " + expandRepeats(message) + "\n";
    String expected = errorLine + (hint == null ? "" : "hint: " + hint + "\n");
    expected = expandRepeats(expected);
    assertThat(result).isEqualTo(new CliResult(status, "", expected));
  }

  private static List<String> splitArguments(String line) {
    return Arrays.stream(line.strip().split(" +"))
        .map(argument -> argument.equals("''") ? "" : expandRepeats(argument))
        .map(argument -> argument.replace("\\s", " ").replace("\\n", "\n").replace("\\e", "\033"))
        .toList();
  }

  /** Expands repetitions: {@code {9x}} becomes nine x characters. */
  private static String expandRepeats(String text) {
    return Pattern.compile("\\{(\\d+)x\\}")
        .matcher(text)
        .replaceAll(match -> "x".repeat(Integer.parseInt(match.group(1))));
  }

  @Test
  void tableCoversEveryToolAndSubcommand() throws IOException {
    List<String> lines;
    try (InputStream in = InvalidInputTest.class.getResourceAsStream("wrong-input.txt")) {
      lines = new String(in.readAllBytes(), StandardCharsets.UTF_8).lines().toList();
    }
    for (String name : Tools.names()) {
      Command<CommandContext> tool = Tools.find(name);
      assertThat(lines).as(name).anyMatch(line -> (line + " ").startsWith(name + " "));
      for (Command<CommandContext> subcommand : tool.verbs()) {
        String prefix = name + " " + subcommand.name() + " ";
        assertThat(lines).as(prefix).anyMatch(line -> line.startsWith(prefix));
      }
    }
  }

  @Test
  void rejectsEmptyCommandAndMultilineName() {
    CliResult result = cli.runArgs(List.of("mosq", "submit", "--", ""));
    assertThat(result.status()).isEqualTo(2);
    assertThat(result.err()).startsWith("mosq: no command given\nhint: ");
    assertThat(cli.runArgs(List.of("mosq", "submit", "-J", "a\nb", "true")))
        .isEqualTo(
            new CliResult(
                2, "", "mosq: --name must be one line of at most 200 printable characters\n"));
  }

  @Test
  void tuneRejectedByNodeIsUsageError() {
    node.on("PATCH /tunes", 422, "{\"title\":\"there is no tune 'foo'\",\"hint\":\"tune\"}");
    assertThat(cli.run("tune --set foo=1"))
        .isEqualTo(new CliResult(2, "", "tune: there is no tune 'foo'\nhint: tune\n"));
  }

  @Test
  void suggestsSetWhenTuneIsGivenAsSubcommand() {
    for (String arguments : List.of("lease.never 600", "lease.never=600")) {
      assertThat(cli.run("tune " + arguments).err())
          .endsWith("\nhint: did you mean tune --set lease.never=600?\n");
    }
    assertThat(cli.run("tune shwo").err()).endsWith("did you mean tune show?\n");
    assertThat(cli.run("tune nothing").err())
        .endsWith("run 'tune --help' to list the subcommands\n");
  }

  @Test
  void reportsRefusedConnection() {
    cli.withoutEnv("MOSEY_NODE");
    assertThat(cli.run("mosq --node http://127.0.0.1:1 list"))
        .isEqualTo(
            new CliResult(
                3,
                "",
                """
                mosq: no node is reachable (http://127.0.0.1:1: connection refused)
                hint: run 'mosixd status' to list your nodes on this machine
                """));
    assertThat(cli.run("mosps --node http://127.0.0.1:1 --json"))
        .isEqualTo(
            new CliResult(
                3,
                "{\"error\":{\"code\":\"unreached\",\"message\":\"no node is reachable"
                    + " (http://127.0.0.1:1: connection refused)\",\"hint\":\"run 'mosixd status'"
                    + " to list your nodes on this machine\"}}\n",
                ""));
  }

  @Test
  void printsAuthenticationErrorFromNode() {
    node.on(
        "GET /tunes",
        401,
        "{\"title\":\"this is not the cluster's key\",\"code\":\"unauthorised\",\"hint\":\"ask\"}");
    assertThat(cli.run("tune"))
        .isEqualTo(new CliResult(1, "", "tune: this is not the cluster's key\nhint: ask\n"));
  }

  @Test
  void doesNotSendCorruptToken() throws IOException {
    cli.withoutEnv("MOSEY_TOKEN");
    Path keys = Files.createDirectories(directory.resolve(".config/mosey"));
    Files.writeString(keys.resolve("token"), "a\nb\n");
    assertThat(cli.run("tune").err())
        .isEqualTo(
            "tune: the token in "
                + keys.resolve("token")
                + " is corrupt\nhint: run 'moskey join' to replace it\n");
    assertThat(node.requests()).isEmpty();
  }

  @Test
  void reportsNonJsonResponse() {
    node.on("GET /tunes", 200, "<html>hello</html>");
    assertThat(cli.run("tune").err())
        .isEqualTo(
            "tune: unexpected response from "
                + node.url()
                + ": not valid JSON\nhint: check that the address belongs to a Mosey node\n");
  }

  @Test
  void rejectsInvalidFormatVariable() {
    assertThat(cli.withEnv("MOSEY_FORMAT", "xml").run("mosq list"))
        .isEqualTo(
            new CliResult(
                2,
                "",
                "mosq: invalid value 'xml' for MOSEY_FORMAT: expected table, wide, json or"
                    + " quiet\n"));
  }
}
