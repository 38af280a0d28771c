package dev.mosey.policy.script;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PathWordsTest {
  private static List<String> candidates(String code) {
    return PathWords.candidates(
        ShellScript.parse(code).words(),
        Map.of("D", "/my data", "HOME", "/my data", "TMPDIR", "/scratch"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cat \"$D\"/in*",
        "cat \"${D}\"/in",
        "cat <\"$D/in\"",
        "cat ~/in",
        "cat /my\\ data/in",
        "cat '/my data/in'",
        "'--input=/my data/in'"
      })
  void findsPathUnderShellQuoting(String code) {
    assertThat(candidates(code)).contains("/my data/in");
  }

  @Test
  void expandsWholeVariable() {
    assertThat(candidates("cd \"$D\"; ls")).containsExactly("/my data");
  }

  @Test
  void ignoresCommentsUrlsScratchSpaceAndUnknownVariables() {
    assertThat(candidates("# see /data\ncurl http://host/data >$TMPDIR/out; ls $UNSET/data"))
        .isEmpty();
  }

  @Test
  void takesHomeDirectoryOfUserVariableForTheUsersOwn() {
    List<String> words = List.of("PATH=/home/$USER/a:$PATH", "/home/${LOGNAME}/b", "/home/$/c");
    assertThat(PathWords.candidates(words, Map.of("HOME", "/home/ann")))
        .contains("/home/ann/a", "/home/ann/b", "/home/ann/c")
        .doesNotContain("/home/");
  }

  @Test
  void findsPathAttachedToShortOption() {
    assertThat(PathWords.candidates(List.of("-o/data/out"), Map.of())).containsExactly("/data/out");
  }
}
