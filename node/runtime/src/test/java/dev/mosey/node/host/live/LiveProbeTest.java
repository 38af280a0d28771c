package dev.mosey.node.host.live;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.workload.LiveTools;
import dev.mosey.testkit.Programs;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LiveProbeTest {
  @Test
  void parsesSupportReasonAndSuggestedFix() {
    assertThat(LiveProbe.parse("able\n").isSupported()).isTrue();
    assertThat(LiveProbe.parse("able\t4.1.1\n").criuVersion()).isEqualTo("4.1.1");
    assertThat(LiveProbe.parse("able\t4.1.1\t832\n").compatibility().xsaveBytes()).isEqualTo(832);
    assertThat(LiveProbe.parse("able\t4.1.1\t832\t17\n").compatibility().newerSets()).isEqualTo(17);
    assertThat(LiveProbe.parse("unable\tno namespaces\tsysctl -w x=1\n"))
        .isEqualTo(new LiveProbe("no namespaces", "sysctl -w x=1", null, 0, 0, false));
    assertThat(LiveProbe.parse("unable\tthe test stalled\t\n"))
        .isEqualTo(new LiveProbe("the test stalled", null, null, 0, 0, false));
    assertThat(LiveProbe.parse("").isSupported()).isFalse();
  }

  @Test
  void reportsUnsupportedWhenHelperIsMissingOrDisabled() {
    Path missingPath = Path.of("/nonexistent");
    assertThat(LiveProbe.of(new LiveTools(missingPath, missingPath, "criu", false)).failure())
        .isEqualTo("this installation was built without mosd-live");
    assertThat(LiveProbe.of(new LiveTools(missingPath, missingPath, "off", false)).isSupported())
        .isFalse();
  }

  @Test
  void repeatsTestWithMoreTimeAfterTimeout(@TempDir Path directory) throws IOException {
    Path launcher = directory.resolve("mosd-live");
    Programs.writeScript(launcher, "case $* in *'-w 40000') echo able;; *) echo timeout;; esac");
    LiveTools tools = new LiveTools(launcher, launcher, "criu", false);
    assertThat(LiveProbe.of(tools).failure()).isNull();
    assertThat(LiveProbe.runUntilAnswered(tools, Duration.ofSeconds(9)).failure())
        .contains("timed out");
  }
}
