package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.Tools;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The help of the Slurm commands is written separately from their parsers and must agree. */
class SlurmHelpTest extends ToolTestBase {
  @ParameterizedTest
  @ValueSource(strings = {"sbatch", "squeue", "scancel", "sacct", "scontrol", "sinfo"})
  void everyListedOptionIsAccepted(String tool) {
    assertThat(Tools.find(tool).options()).isNotEmpty();
    for (Option option : Tools.find(tool).options()) {
      for (String name : option.names()) {
        List<String> arguments = new ArrayList<>(List.of(tool, "--version", name));
        if (!option.isFlag()) {
          arguments.add("1");
        }
        assertThat(cli.runArgs(arguments))
            .as("%s", arguments)
            .isEqualTo(new CliResult(0, "slurm 22.05.8 (Mosey)\n", ""));
      }
    }
  }
}
