package dev.mosey.protocol.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MarksTest {
  private static List<String> expand(List<String> values, String... arguments) {
    return new CommandTemplate(List.of(arguments)).with(new Marks(3, values));
  }

  /** The expected values are the output of GNU parallel 20221122 for {.} {/} {//} {/.}. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      emptyValue = "",
      value = {
        "a.txt      | a      | a.txt  | .      | a",
        "a b.txt    | a b    | a b.txt | .     | a b",
        "it's.x     | it's   | it's.x | .      | it's",
        "noext      | noext  | noext  | .      | noext",
        ".hidden    | ``     | .hidden | .     | ``",
        ".a.b       | .a     | .a.b   | .      | .a",
        "dir/       | dir/   | ``     | .      | ``",
        "x/y/       | x/y/   | ``     | x      | ``",
        "dir/a.b.c  | dir/a.b | a.b.c | dir    | a.b",
        "/a/b.d/c   | /a/b.d/c | c    | /a/b.d | c",
        "./x        | ./x    | x      | .      | x",
        "../y.z     | ../y   | y.z    | ..     | y",
        "a//b       | a//b   | b      | a      | b",
        "a/b//c/    | a/b//c/ | ``    | a/b    | ``",
        "a.         | a      | a.     | .      | a",
        "a/.b       | a/     | .b     | a      | ``",
        "/          | /      | ``     | /      | ``",
        "//         | //     | ``     | /      | ``",
        "/x         | /x     | x      | /      | x",
        "é.ü        | é      | é.ü    | .      | é",
        "`a.t\n`    | a      | `a.t\n` | .     | a",
        "`n\nl/x\ny.z` | `n\nl/x\ny` | `x\ny.z` | `n\nl` | `x\ny`",
        "``         | ``     | ``     | .      | ``"
      })
  void pathPlaceholdersMatchGnuParallel(
      String value, String stem, String name, String directory, String nameStem) {
    assertThat(expand(List.of(value), "x", "{}", "{.}", "{/}", "{//}", "{/.}", "<{1/.}>"))
        .containsExactly("x", value, stem, name, directory, nameStem, "<" + nameStem + ">");
  }

  @Test
  void expandsArgumentPerValueUnlessPlaceholderIsPositional() {
    List<String> values = List.of("a.q", "b c.r");
    assertThat(expand(values, "x", "{}", "<{}-{.}>", "{#}:{-1}", "{2.}", "{3}", "{#}{}"))
        .containsExactly(
            "x", "a.q", "b c.r", "<a.q-a>", "<b c.r-b c>", "3:b c.r", "b c", "", "3a.q", "3b c.r");
    assertThat(expand(values, "x", "{0}", "${1}", "{a}", "{ }", "{,}"))
        .containsExactly("x", "{0}", "${1}", "{a}", "{ }", "{,}");
  }

  @Test
  void valuesAreNeverEvaluatedAsCode() throws Exception {
    List<String> command =
        expand(
            List.of("it's; $(x).t", "2"),
            "sh",
            "-c",
            "printf '<%s>' {1.} \"{1}\" '{#}' {} \"$1\"",
            "sh",
            "{2}");
    Process shell = new ProcessBuilder(command).start();
    assertThat(new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
        .isEqualTo("<it's; $(x)><it's; $(x).t><3><it's; $(x).t><2><2>");
    assertThat(expand(List.of("x; y"), "python3", "-c", "open('{}')")).isNull();
    assertThat(expand(List.of("17"), "python3", "-c", "open('{}')")).endsWith("open('17')");
  }
}
