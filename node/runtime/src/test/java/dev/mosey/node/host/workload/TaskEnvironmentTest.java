package dev.mosey.node.host.workload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.load.GuestSamples;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TaskEnvironmentTest {
  private static Map<String, String> complete(Map<String, String> submitted) {
    return TaskEnvironment.of(
        GuestSamples.spec(MoveMode.NEVER, Resources.NONE),
        submitted,
        null,
        Map.of("HOME", "/h", "PATH", "/h/bin", "MOSEY_TOKEN", "secret"));
  }

  @Test
  void addsOnlyLoginVariablesToRequestWithoutEnvironment() {
    assertThat(complete(Map.of("USER", "ann")))
        .isEqualTo(Map.of("HOME", "/h", "PATH", "/h/bin", "LANG", "C.UTF-8", "USER", "ann"));
  }

  @Test
  void respectsExportNone() {
    assertThat(complete(Map.of("MOSEY_UMASK", "0022"))).containsOnlyKeys("MOSEY_UMASK", "PATH");
  }
}
