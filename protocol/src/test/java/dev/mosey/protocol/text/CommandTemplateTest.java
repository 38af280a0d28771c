package dev.mosey.protocol.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CommandTemplateTest {
  private static final List<String> UNSAFE_ENTRIES =
      List.of(
          "x; touch pwned",
          "$(touch pwned)",
          "`touch pwned`",
          "a' ; touch pwned; '",
          "a\" ; touch pwned; \"",
          "two  words",
          "",
          "*",
          "-n",
          "a\nb",
          "it's $HOME \\ #1 & {}",
          "EOF");

  private static final List<List<String>> SHELLS =
      List.of(
          List.of("sh", "-ec"),
          List.of("env", "-i", "/bin/sh", "-e", "-c"),
          List.of("bash", "--norc", "-eo", "pipefail", "-c"));

  @TempDir Path directory;

  private String run(List<String> command) throws IOException, InterruptedException {
    Process process =
        new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true).start();
    process.getOutputStream().close();
    String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(out).isZero();
    return out;
  }

  /**
   * Runs real shells, which must print the entry unchanged wherever the placeholder appears in the
   * script.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "printf '<%s>' {}",
        "printf '<%s>' \"{}\"",
        "printf '<%s>' '{}'",
        "# don't\nprintf '<%s>' {} # it's",
        "x={}; printf '<%s>' \"$x\"",
        "printf '<%s>' \"$(printf '%s.' {} \"{}\" | cut -c 1-)\" | sed 's/.*//' >/dev/null;"
            + " printf '<%s>' {}",
        "printf '<%s>' \"`printf %s '{}'`\"",
        "printf '%s' \"it's\" >/dev/null; (printf '<%s>' {})",
        "printf '<%s>' ${none-{}}",
        "f() { printf '<%s>' \"$1\"; }; f {}"
      })
  void quotesEntryAsSingleShellWord(String script) throws Exception {
    for (int i = 0; i < UNSAFE_ENTRIES.size(); i++) {
      List<String> command = new ArrayList<>(SHELLS.get(i % SHELLS.size()));
      command.add(script);
      CommandTemplate template = new CommandTemplate(command);
      assertThat(template.misread(UNSAFE_ENTRIES)).isNull();
      assertThat(run(template.with(UNSAFE_ENTRIES.get(i))))
          .as("%s", command)
          .isEqualTo("<" + UNSAFE_ENTRIES.get(i) + ">");
    }
    assertThat(Files.exists(directory.resolve("pwned"))).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"EOF", "'EOF'", "\\EOF"})
  void hereDocumentReceivesLiteralEntry(String delimiter) throws Exception {
    String script = "cat <<" + delimiter + "\n\"{}\"\nEOF\necho '{}'";
    CommandTemplate template = new CommandTemplate(List.of("sh", "-c", script));
    assertThat(run(template.with("a $(b) c"))).isEqualTo("\"a $(b) c\"\na $(b) c\n");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "python3|-c|open('{}')",
        "perl|-ne|print '{}'",
        "awk|-F|,|/{}/",
        "ssh|-p|22|host|stat {}",
        "fish|-c|stat {}",
        "env|-S|sh -c {} ",
        "sh|-c|eval 'stat {}'",
        "sh|-c|ssh host stat {}",
        "sh|-c|trap 'rm {}' EXIT",
        "sh|-c|find . -exec sh -c 'stat {}' ';'",
        "bash|-c|echo $(({}+1))"
      })
  void rejectsUnsafeEntryThatWouldBeEvaluatedAsCode(String arguments) {
    CommandTemplate template = new CommandTemplate(Arrays.asList(arguments.split("\\|")));
    assertThat(template.misread(List.of("17", "data/Größe-1.txt", "x; y"))).isEqualTo("x; y");
    assertThat(template.misread(List.of("17", "data/Größe-1.txt"))).isNull();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "wc|-w|{}",
        "python3|train.py|-c|{}",
        "python3|-c|import sys|{}",
        "ssh|{}|uptime",
        "awk|{print}|{}",
        "awk|-f|program|{}",
        "perl|-ne|print|{}",
        "sh|-c|echo \"$1\"|sh|{}",
        "sh|-c|{}",
        "sh|-c|trap 'rm -f t' EXIT; n=$((n+1)); awk '{print}' {}",
        "env|A=1|gzip|{}"
      })
  void acceptsAnyEntryInSafePositions(String arguments) {
    CommandTemplate template = new CommandTemplate(Arrays.asList(arguments.split("\\|")));
    assertThat(template.misread(UNSAFE_ENTRIES)).isNull();
    if (!arguments.contains("trap")) {
      assertThat(template.with("x; y"))
          .containsExactlyElementsOf(Arrays.asList(arguments.replace("{}", "x; y").split("\\|")));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "find|.|-exec|gzip|{}|;",
        "/usr/bin/xargs|-I{}|echo|{}",
        "sh|-c|xargs -I{} echo {} <names",
        "curl|-d|{}|http://x/",
        "python3|-c|d = {}"
      })
  void detectsProgramsThatInterpretBraces(String arguments) {
    assertThat(new CommandTemplate(Arrays.asList(arguments.split("\\|"))).hasOwnUse()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"echo|frame|{}", "./find.sh|{}", "sh|-c|render --frame {}", "sim|--seed|{}"})
  void ordinaryProgramsDoNotInterpretBraces(String arguments) {
    assertThat(new CommandTemplate(Arrays.asList(arguments.split("\\|"))).hasOwnUse()).isFalse();
  }

  @Test
  void substitutesSafeEntryWithoutQuoting() {
    CommandTemplate template = new CommandTemplate(List.of("sh", "-c", "echo $(({}*2)) '{}'"));
    assertThat(template.with("17")).containsExactly("sh", "-c", "echo $((17*2)) '17'");
    assertThat(template.runsEntries()).isFalse();
    assertThat(new CommandTemplate(List.of("sh", "-c", "{}")).runsEntries()).isTrue();
  }

  @Test
  void emptyValueKeepsItsPlaceAmongShellArguments() throws IOException, InterruptedException {
    CommandTemplate template = new CommandTemplate(List.of("sh", "-c", "printf '<%s>' {} end"));
    assertThat(run(template.with(""))).isEqualTo("<><end>");
    assertThat(run(template.with(new Marks(1, List.of("", "x"))))).isEqualTo("<><x><end>");
  }
}
