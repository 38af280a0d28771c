package dev.mosey.node.host.workload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.load.GuestSamples;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.HashMap;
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

  @Test
  void dropsWhatAnEnclosingLiveJobHasSet() {
    Map<String, String> submitted =
        new HashMap<>(
            Map.of(
                "PATH",
                "/bin",
                "MOSEY_ID",
                "alpha.1",
                "MOSEY_STEP_LIVE",
                "1",
                "TMPDIR",
                "/dev/shm/job/tmp",
                "XDG_RUNTIME_DIR",
                "/tmp/mosey-task-a1B2c3/run"));
    LiveVariables.addDefaults(submitted, GuestSamples.spec(MoveMode.LIVE, Resources.NONE));

    assertThat(submitted).containsKey("OMPI_MCA_btl");
    assertThat(complete(submitted)).containsOnlyKeys("PATH", "MOSEY_ID", "UV_USE_IO_URING");
  }

  @Test
  void keepsUsersOwnDirectoriesAndTransports() {
    Map<String, String> submitted =
        Map.of(
            "PATH",
            "/bin",
            "MOSEY_ID",
            "alpha.1",
            "TMPDIR",
            "/dev/shm/jobs",
            "OMPI_MCA_btl",
            "self");

    assertThat(complete(submitted)).isEqualTo(submitted);
  }
}
