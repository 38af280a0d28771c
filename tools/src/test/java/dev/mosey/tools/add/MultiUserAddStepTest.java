package dev.mosey.tools.add;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests which step is chosen for a machine that is added to a multi-user cluster. */
class MultiUserAddStepTest {
  private final Map<String, String> remoteFacts =
      new HashMap<>(Map.of("user", "0", "systemd", "yes", "version", "moskey of Mosey 0.2"));

  private AddStep step(boolean replaces) {
    LocalMachine localMachine =
        new LocalMachine(
            new Installation(Path.of("mosey"), "0.2"), "ours", Set.of("pc0"), replaces, true);
    return AddStep.of(
        new RemoteMachine(remoteFacts), localMachine, SshDestination.parse("ann@pc1"));
  }

  @Test
  void requiresRoot() {
    assertThat(step(false).action()).isEqualTo(AddStep.Action.SERVE);
    remoteFacts.put("user", "1000");
    assertThatThrownBy(() -> step(false)).hasMessageContaining("runs as root");
  }

  @Test
  void requiresSystemd() {
    remoteFacts.remove("systemd");
    assertThatThrownBy(() -> step(false)).hasMessageContaining("does not run systemd");
  }

  @Test
  void takesOverServiceOfAnotherClusterOnlyWithReplace() {
    remoteFacts.put("key", "theirs");
    remoteFacts.put("nodes", "{\"items\":[{\"name\":\"pc1\",\"state\":\"up\"}]}");
    assertThatThrownBy(() -> step(false)).hasMessageContaining("key of another cluster");
    assertThat(step(true)).isEqualTo(new AddStep(AddStep.Action.SERVE, false, null));
  }

  @Test
  void rejectsOlderInstalledPackage() {
    remoteFacts.putAll(Map.of("package", "yes", "version", "moskey of Mosey 0.1"));
    assertThatThrownBy(() -> step(false)).hasMessageContaining("Mosey package is older");
  }
}
