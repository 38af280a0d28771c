package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class CommandArgumentsTest {
  private static final int ARGUMENT_BYTES_MAX = 128 * 1024 - 1;

  @TempDir private Path directory;

  private static SubmitRequest request(
      List<String> command, List<String> entries, Map<String, String> env) {
    Map<String, Object> fields = Map.of("command", command, "entries", entries, "env", env);
    return Json.parse(Json.bytes(fields), SubmitRequest.class);
  }

  private static SubmitRequest request(String... command) {
    return request(List.of(command), List.of(), Map.of());
  }

  @Test
  void enforcesLinuxArgumentLengthLimit() {
    assertThatCode(() -> CommandArguments.check(request("true", "y".repeat(ARGUMENT_BYTES_MAX))))
        .doesNotThrowAnyException();
    assertThatThrownBy(
            () -> CommandArguments.check(request("true", "y".repeat(ARGUMENT_BYTES_MAX + 1))))
        .hasMessageContaining("argument 1 is too long: 131072 bytes")
        .hasMessageContaining("131071");
    assertThatThrownBy(
            () -> CommandArguments.check(request("true", "ü".repeat(ARGUMENT_BYTES_MAX / 2 + 1))))
        .hasMessageContaining("131072 bytes");
  }

  @Test
  void argumentLengthIncludesSubstitutedEntry() {
    List<String> lines = List.of("a", "y".repeat(70_000));
    assertThatCode(() -> CommandArguments.check(request(List.of("true", "{}"), lines, Map.of())))
        .doesNotThrowAnyException();
    assertThatThrownBy(
            () -> CommandArguments.check(request(List.of("true", "{}{}"), lines, Map.of())))
        .hasMessageContaining("argument 1 is too long: 140000 bytes");
    assertThatThrownBy(() ->
            CommandArguments.check(
                request(List.of("true"), List.of("a", "y".repeat(ARGUMENT_BYTES_MAX)), Map.of())))
        .hasMessageContaining("line 2 of the list is too long: 131071 bytes");
  }

  @Test
  void limitsTotalSizeOfArgumentsAndEnvironment() {
    List<String> arguments = new ArrayList<>(Collections.nCopies(20, "y".repeat(100_000)));
    assertThatCode(() -> CommandArguments.check(request(arguments, List.of(), Map.of())))
        .doesNotThrowAnyException();
    assertThatThrownBy(() ->
            CommandArguments.check(request(arguments, List.of(), Map.of("A", "y".repeat(100_000)))))
        .hasMessageContaining("in total");
  }

  @Test
  void storesLongCommandAsEquivalentScript() throws Exception {
    List<String> command = new ArrayList<>(List.of("printf", "%s|"));
    command.addAll(List.of("it's", "$HOME `ls` \\ \"x\"", "", "two\nlines", "<{}>", "{}"));
    command.addAll(Collections.nCopies(2_000, "0123456789"));
    assertThat(CommandArguments.wrapperScript(request("printf", "short"))).isEmpty();
    String text =
        CommandArguments.wrapperScript(request(command, List.of("a 'b'"), Map.of())).orElseThrow();
    assertThat(CommandArguments.wrapperCommand(command)).containsExactly("printf", "{}");

    Path script = directory.resolve("printf");
    Files.writeString(script, text);
    Process process = new ProcessBuilder("sh", script.toString(), "a 'b'").start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(output)
        .startsWith("it's|$HOME `ls` \\ \"x\"||two\nlines|<a 'b'>|a 'b'|0123456789|")
        .hasSize(output.indexOf("|0123") + 1 + 2_000 * 11);
    assertThat(process.waitFor()).isZero();
  }
}
