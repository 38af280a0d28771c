package dev.mosey.node.gateway;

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
  private static final int LINUX_TAKES = 128 * 1024 - 1;

  @TempDir private Path directory;

  private static SubmitRequest request(
      List<String> command, List<String> entries, Map<String, String> env) {
    Map<String, Object> said = Map.of("command", command, "entries", entries, "env", env);
    return Json.parse(Json.bytes(said), SubmitRequest.class);
  }

  private static SubmitRequest request(String... command) {
    return request(List.of(command), List.of(), Map.of());
  }

  @Test
  void whatLinuxTakesIsTakenAndWhatIsLongerIsRefusedWithTheLimit() {
    assertThatCode(() -> CommandArguments.check(request("true", "y".repeat(LINUX_TAKES))))
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> CommandArguments.check(request("true", "y".repeat(LINUX_TAKES + 1))))
        .hasMessageContaining("argument 1 is too long: 131072 bytes")
        .hasMessageContaining("131071");
    assertThatThrownBy(
            () -> CommandArguments.check(request("true", "ü".repeat(LINUX_TAKES / 2 + 1))))
        .hasMessageContaining("131072 bytes");
  }

  @Test
  void anArgumentCountsWithTheLineThatIsPutIn() {
    List<String> lines = List.of("a", "y".repeat(70_000));
    assertThatCode(() -> CommandArguments.check(request(List.of("true", "{}"), lines, Map.of())))
        .doesNotThrowAnyException();
    assertThatThrownBy(
            () -> CommandArguments.check(request(List.of("true", "{}{}"), lines, Map.of())))
        .hasMessageContaining("argument 1 is too long: 140000 bytes");
    assertThatThrownBy(
            () ->
                CommandArguments.check(
                    request(List.of("true"), List.of("a", "y".repeat(LINUX_TAKES)), Map.of())))
        .hasMessageContaining("line 2 of the list is too long: 131071 bytes");
  }

  @Test
  void allTogetherAreBoundedToo() {
    List<String> many = new ArrayList<>(Collections.nCopies(20, "y".repeat(100_000)));
    assertThatCode(() -> CommandArguments.check(request(many, List.of(), Map.of())))
        .doesNotThrowAnyException();
    assertThatThrownBy(
            () ->
                CommandArguments.check(request(many, List.of(), Map.of("A", "y".repeat(100_000)))))
        .hasMessageContaining("in total");
  }

  @Test
  void aLongCommandIsKeptAsAScriptThatGivesTheSameArguments() throws Exception {
    List<String> command = new ArrayList<>(List.of("printf", "%s|"));
    command.addAll(List.of("it's", "$HOME `ls` \\ \"x\"", "", "two\nlines", "<{}>", "{}"));
    command.addAll(Collections.nCopies(2_000, "0123456789"));
    assertThat(CommandArguments.script(request("printf", "short"))).isEmpty();
    String text =
        CommandArguments.script(request(command, List.of("a 'b'"), Map.of())).orElseThrow();
    assertThat(CommandArguments.besideScript(command)).containsExactly("printf", "{}");

    Path script = directory.resolve("printf");
    Files.writeString(script, text);
    Process run = new ProcessBuilder("sh", script.toString(), "a 'b'").start();
    String said = new String(run.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(said)
        .startsWith("it's|$HOME `ls` \\ \"x\"||two\nlines|<a 'b'>|a 'b'|0123456789|")
        .hasSize(said.indexOf("|0123") + 1 + 2_000 * 11);
    assertThat(run.waitFor()).isZero();
  }
}
