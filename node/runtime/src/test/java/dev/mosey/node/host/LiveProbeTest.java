package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class LiveProbeTest {
  @Test
  void saysWhyNotAndWhatCuresIt() {
    assertThat(LiveProbe.read("able\n").isAble()).isTrue();
    assertThat(LiveProbe.read("able\t4.1.1\n").criu()).isEqualTo("4.1.1");
    assertThat(LiveProbe.read("able\t4.1.1\t832\n").kind().xsaveBytes()).isEqualTo(832);
    assertThat(LiveProbe.read("unable\tno namespaces\tsysctl -w x=1\n"))
        .isEqualTo(new LiveProbe("no namespaces", "sysctl -w x=1", null, 0));
    assertThat(LiveProbe.read("unable\tit stands still\t\n"))
        .isEqualTo(new LiveProbe("it stands still", null, null, 0));
    assertThat(LiveProbe.read("").isAble()).isFalse();
  }

  @Test
  void aNodeWithoutTheProgramsRunsAllElse() {
    Path nowhere = Path.of("/nonexistent");
    assertThat(LiveProbe.of(new LiveTools(nowhere, nowhere, "criu", false)).why())
        .isEqualTo("this installation was built without mosd-live");
    assertThat(LiveProbe.of(new LiveTools(nowhere, nowhere, "off", false)).isAble()).isFalse();
  }
}
