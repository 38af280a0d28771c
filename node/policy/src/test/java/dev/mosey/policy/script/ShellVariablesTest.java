package dev.mosey.policy.script;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShellVariablesTest {
  private static final Map<String, String> VALUES =
      Map.of("HOME", "/home/ann", "A", "$1\\", "PATH", "/a:/b");

  @ParameterizedTest
  @CsvSource({
    "~/x, /home/ann/x",
    "--in=~/x, --in=/home/ann/x",
    "${HOME:-/tmp}/x, /home/ann/x",
    "/home/$USER/x, /home/ann/x",
    "/data/${A}x, /data/$1\\x",
    "~bob/x~, ~bob/x~",
    "$HOMES/x, $HOMES/x",
    "$PATH, $PATH"
  })
  void expandsOnlyKnownValues(String word, String expanded) {
    assertThat(ShellVariables.partial(VALUES).expand(word)).isEqualTo(expanded);
    assertThat(ShellVariables.complete(VALUES).expand(word)).isEqualTo(expanded);
  }

  @Test
  void usesDefaultOnlyIfVariableIsKnownToBeUnset() {
    assertThat(ShellVariables.complete(VALUES).expand("${B:-~/b}")).isEqualTo("/home/ann/b");
    assertThat(ShellVariables.partial(VALUES).expand("${B:-/b}")).isEqualTo("${B:-/b}");
  }

  @Test
  void boundsValuesThatKeepDoubling() {
    ShellVariables variables = ShellVariables.complete(Map.of("A", "x"));
    for (int i = 0; i < 100; i++) {
      variables.set("A", variables.expand("$A$A"));
    }

    assertThat(variables.expand("$A")).hasSizeLessThan(1 << 21);
  }
}
