package dev.mosey.policy.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CommandWordsTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "ssh nas true",
        "make && scp a nas:",
        "fit\n rsync -a result me@nas:",
        "rsync a \\\n \"$HOST:b\""
      })
  void findsLogins(String code) {
    assertThat(CommandWords.sshCommand(List.of(code))).isPresent();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "# a; ssh nas",
        "echo no ssh here",
        "ssh-keygen -l",
        "rsync a b; echo c:",
        "rsync nas::a b",
        "rsync rsync://nas/a b"
      })
  void ignoresOtherCommands(String code) {
    assertThat(CommandWords.sshCommand(List.of(code))).isEmpty();
  }
}
