package dev.mosey.node.host.step;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StepEnvironmentTest {
  @ParameterizedTest
  @CsvSource({
    "/bin, /host/share/slurm/bin:/bin",
    "/mine:/client/share/slurm/bin:, /mine:/host/share/slurm/bin:/client/share/slurm/bin:",
    "/mine:/host/share/slurm/bin, /mine:/host/share/slurm/bin"
  })
  void putsTheHostsCommandsBeforeTheSubmitters(String path, String expected) {
    assertThat(StepEnvironment.withCommands(path, "/host/share/slurm/bin")).isEqualTo(expected);
  }
}
