package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.SlurmManual;
import dev.mosey.tools.slurm.option.SlurmOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that no option or variable of the Slurm listing and control commands is dropped. */
class ListingOptionsTest extends SlurmQueueFixture {
  static Stream<OptionTable> tables() {
    return Stream.of(
        Squeue.OPTIONS,
        Sacct.OPTIONS,
        Sinfo.OPTIONS,
        Scancel.OPTIONS,
        Scontrol.OPTIONS,
        Sshare.OPTIONS,
        Sacctmgr.OPTIONS);
  }

  @ParameterizedTest
  @MethodSource("tables")
  void tableCoversSlurmsManualPage(OptionTable table) {
    SlurmManual.assertCovers(table);
    // The help describes the first two. The others concern Slurm's own configuration.
    assertThat(SlurmManual.undeclaredVariables(table, "ENVIRONMENT VARIABLES"))
        .isSubsetOf(
            "SLURM_TIME_FORMAT",
            "SLURM_BITSTR_LEN",
            "SLURM_CONF",
            "SLURM_CONF_OUT",
            "SLURM_DEBUG_FLAGS",
            "SLURM_TOPO_LEN");
  }

  @ParameterizedTest
  @MethodSource("tables")
  void everyOptionChangesTheOutcomeUnlessDeclaredSatisfied(OptionTable table) {
    node.on("GET /shares", page("{'user':'bob'}"));
    node.on("POST /jobs/999/cancel", 404, "{\"code\":\"not_found\"}");
    node.on("POST /jobs/103/hold", "{\"message\":\"held\",\"warning\":\"late\"}");
    List<String> withoutEffect = new ArrayList<>();
    for (SlurmOption option : table.options()) {
      String command = table.command() + " " + baseArguments(table.command(), option.key());
      cli.withEnv("SINFO_PARTITION", option.key().equals("all") ? "ssd" : "");
      String argument = option.name() + (option.syntax().isFlag() ? "" : "=x");
      if (option.support() != SlurmOption.Support.SATISFIED
          && outcome(command).equals(outcome(command + " " + argument))) {
        withoutEffect.add(argument);
      }
    }
    assertThat(withoutEffect).isEmpty();
  }

  /** Returns arguments with which the option must make a difference. */
  private static String baseArguments(String command, String key) {
    return switch (command) {
      case "squeue" -> key.equals("noconvert") ? "-o %m" : "--local";
      case "sacct" ->
          switch (key) {
            case "array" -> "-j 102_[3-4]";
            case "delimiter" -> "-P";
            case "truncate", "duplicates" -> "-j 104 -E 2020-01-01T10:30 -o End";
            default -> "-o JobID,ReqMem";
          };
      case "sinfo" -> key.equals("exact") ? "-o %c" : "--local";
      case "scancel" ->
          key.equals("quiet") ? "999" : "-s USR1 -p mosey" + (key.equals("me") ? " -u bob" : "");
      case "scontrol" -> key.equals("oneliner") ? "show job 101" : "hold 103";
      case "sshare" -> "-U";
      default -> "show user";
    };
  }

  private List<Object> outcome(String command) {
    int before = node.requests().size();
    CliResult result = cli.run(command);
    return List.of(
        result,
        node.requests().stream()
            .skip(before)
            .map(request -> request.line() + request.body())
            .toList());
  }
}
