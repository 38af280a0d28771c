package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.option.SbatchOptions;
import dev.mosey.tools.slurm.option.SlurmManual;
import dev.mosey.tools.slurm.option.SlurmOption;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checks that sbatch treats every option and variable as its table says. */
class SbatchTableTest extends ToolTestBase {
  /** Valid values for the options to which "3" does not apply. */
  private static final Map<String, String> SAMPLES =
      Stream.of(
              ("exclusive=user gres=fpga licenses=matlab partition=ssd nodelist=beta exclude=beta"
                   + " nodefile=nodes dependency=singleton begin=2099-01-01 mail-type=END chdir=/"
                   + " export=NONE export-file=variables propagate=NONE input=nodes"
                   + " open-mode=append kill-on-invalid-dep=no deadline=2099-01-01"
                   + " distribution=arbitrary")
                  .split(" "))
          .map(pair -> pair.split("="))
          .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));

  /** Directives without which an option has nothing to act on. */
  private static final Map<String, String> PREREQUISITES =
      Map.of(
          "overcommit",
          "#SBATCH -n 2",
          "distribution",
          "#SBATCH -w beta,beta",
          "cpus-per-gpu",
          "#SBATCH -G 1",
          "mem-per-gpu",
          "#SBATCH -G 1",
          "signal",
          "#SBATCH -t 5",
          "mail-user",
          "#SBATCH --mail-type=END",
          "ignore-pbs",
          "#PBS -N name");

  /** The options whose sample value changes only what sbatch prints or waits for. */
  private static final Set<String> LOCAL_OPTIONS =
      Set.of(
          "clusters",
          "deadline",
          "uid",
          "gid",
          "kill-on-invalid-dep",
          "ignore-pbs",
          "wait",
          "test-only",
          "parsable",
          "quiet",
          "verbose",
          "help",
          "version");

  private record Outcome(CliResult result, List<JsonValue> requests) {}

  @BeforeEach
  void setUpFilesAndNode() throws IOException {
    Files.writeString(directory.resolve("nodes"), "beta\n");
    Files.writeString(directory.resolve("variables"), "A=1\0");
    cli = cli.withEnv("MOSEY_LIMITS", "core=0");
    node.on("HEAD /blobs/*", "").on("POST /jobs", 201, "{\"id\":\"alpha.17\"}");
    node.on(
        "GET /nodes",
        "{\"items\":[{\"name\":\"beta\",\"labels\":[\"ssd\"],\"resources\":{\"matlab\":1}}]}");
  }

  @Test
  void declaresEveryOptionAndVariableOfSlurmsManual() {
    SlurmManual.assertCovers(SbatchOptions.TABLE);
    assertThat(SlurmManual.undeclaredVariables(SbatchOptions.TABLE, "INPUT ENVIRONMENT VARIABLES"))
        .allSatisfy(name -> assertThat(cli.run("sbatch --help").out()).contains(name));
  }

  @Test
  void noOptionOrVariableIsDroppedSilently() throws IOException {
    for (SlurmOption option : SbatchOptions.TABLE.options()) {
      Files.writeString(
          directory.resolve("job.sh"),
          "#!/bin/sh\n" + PREREQUISITES.getOrDefault(option.key(), "") + "\ntrue\n");
      Outcome baseline = run("sbatch job.sh");
      String value = SAMPLES.getOrDefault(option.key(), "3");
      String suffix = option.syntax().isFlag() ? "" : "=" + value;
      check(
          option,
          option.name() + suffix,
          baseline,
          run("sbatch " + option.name() + suffix + " job.sh"));
      for (String variable : option.variables()) {
        cli = cli.withEnv(variable, value);
        check(option, variable + suffix, baseline, run("sbatch job.sh"));
        cli = cli.withoutEnv(variable);
      }
    }
  }

  private static void check(SlurmOption option, String given, Outcome baseline, Outcome actual) {
    switch (option.support()) {
      case IMPLEMENTED -> {
        if (LOCAL_OPTIONS.contains(option.key())) {
          assertThat(actual.result()).as(given).isNotEqualTo(baseline.result());
        } else {
          assertThat(actual.result()).as(given).isEqualTo(baseline.result());
          assertThat(actual.requests()).as(given).hasSize(1).isNotEqualTo(baseline.requests());
        }
      }
      case SATISFIED -> assertThat(actual).as(given).isEqualTo(baseline);
      case IGNORED -> {
        assertThat(actual.requests()).as(given).isEqualTo(baseline.requests());
        assertThat(actual.result().err()).contains("ignoring", given);
      }
      case REJECTED -> {
        assertThat(actual.requests()).as(given).isEmpty();
        assertThat(actual.result().err()).contains(option.syntax().help());
      }
    }
  }

  /** Omits Slurm's variables from the requests, because echoing an option does not implement it. */
  private Outcome run(String line) {
    int earlierCount = node.requests().size();
    CliResult result = cli.run(line);
    List<JsonValue> bodies = new ArrayList<>();
    for (int i = earlierCount; i < node.requests().size(); i++) {
      if (node.requestLines().get(i).equals("POST /jobs")) {
        JsonValue body = JsonText.parse(node.requests().get(i).body());
        body.get("env").members().keySet().removeIf(name -> name.matches("(SLURM|SBATCH)_.*"));
        bodies.add(body);
      }
    }
    return new Outcome(result, bodies);
  }
}
