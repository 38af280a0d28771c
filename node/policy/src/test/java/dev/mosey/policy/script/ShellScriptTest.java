package dev.mosey.policy.script;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ShellScriptTest {
  private static List<String> names(ShellScript script) {
    return script.commands().stream()
        .map(ShellCommand::name)
        .filter(ShellCommand::isLiteral)
        .toList();
  }

  /** Each case runs a and b. The word x is never a command. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "a x; b",
        "a&&b",
        "a |& b &",
        "a x#x; b # x; x",
        "# it's x\na\nb",
        "a \\\n x\nb",
        "a 'x; x' \"x\nx\" $'\\'; x'\nb",
        "a x\\; x; \\b",
        "'a'; \"b\"",
        "a <<END\nx = 1.5\n END\nit's\nEND\nb",
        "a <<-'E F' | b\n\tx\n\tE F\n",
        "a <<A <<\\B\nx\nA\nx\nB\nb",
        "a <<<x\nb",
        "a $((1 << x))\n((x <<= (1)))\nb",
        "X=$(a <<E\nx)\nE\n)\nb",
        ">x 2>&1 a &>x; {fd}<x b",
        "X=x Y[1]+='x x' a; b",
        "X=(x\n x); a; b",
        "b \"$(a \"x; x\")\"",
        "b `a x`",
        "b \"`a`\"",
        "b <(a) x",
        "b < <(a)",
        "b ${X:-$(a)} ${#x} ${x%;x}",
        "if ! a; then { b; } fi",
        "for x in x x; do a; done >x; b",
        "for ((x=0; x<1; x++))\ndo a; done; b",
        "case x in\n x|x) a;;\n (x) b\nesac",
        "X=$(case x in x) a;; esac); b",
        "[[ x && (x || x) ]] && a; (b)",
        "x() { a; }; function x { b; }",
        "a @(x|x); b",
        "time (a); time for x in x; do b; done"
      })
  void findsExactlyTheCommands(String code) {
    ShellScript script = ShellScript.parse(code);
    assertThat(names(script)).containsExactly("a", "b");
    assertThat(script.certainCount()).isEqualTo(script.commands().size());
  }

  @ParameterizedTest
  @ValueSource(strings = {"b 'c", "b $(c", "print(x)\nb", "b )", "case x in x) b"})
  void commandsAfterInvalidSyntaxAreUncertain(String rest) {
    assertThat(ShellScript.parse("a\n" + rest).certainCount()).isEqualTo(1);
  }

  @Test
  void acceptsAnyText() {
    String[] pieces =
        ("a| |\n|'|\"|`|\\|$|(|)|{|}|<|>|<<|&|;|#|=|*"
                + "|case |in |esac|for |[[ |$'|${|\"$(|case a in a) ")
            .split("\\|");
    Random random = new Random(1);
    Stream<String> mixed =
        Stream.generate(() ->
                random
                    .ints(12, 0, pieces.length)
                    .mapToObj(i -> pieces[i])
                    .collect(Collectors.joining()))
            .limit(20_000);
    Stream.concat(mixed, Stream.of(pieces).map(piece -> piece.repeat(50_000)))
        .forEach(
            code -> assertThat(names(ShellScript.parse("first\n" + code))).startsWith("first"));
  }
}
