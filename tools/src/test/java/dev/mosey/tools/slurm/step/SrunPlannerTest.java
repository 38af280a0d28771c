package dev.mosey.tools.slurm.step;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.ByteText;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.SlurmManual;
import dev.mosey.tools.slurm.option.SlurmOption;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the plans for steps of a job with two tasks, four cores, 1000 MB and two GPUs. */
class SrunPlannerTest {
  private static final String JOB =
      "SLURM_JOB_ID=77 SLURM_NTASKS=2 SLURM_CPUS_PER_TASK=2 SLURM_JOB_CPUS_PER_NODE=4"
          + " SLURM_MEM_PER_NODE=1000 MOSEY_GPU=3,5 SLURMD_NODENAME=beta SLURM_JOB_NODELIST=pc2.lab"
          + " SLURM_JOB_NAME=5%t";

  private static List<String> plan(String arguments) {
    return reply("step-2 " + arguments.split(" ").length + " " + arguments + " " + JOB);
  }

  private static List<String> reply(String request) {
    byte[] reply = new SrunPlanner().plan(ByteText.bytes(request.replace(' ', '\0')));
    return List.of(ByteText.of(reply).split("\0"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          true                         | tasks=2 cpus=4 memory_mb=0 gpus=0 mpi=1 command=0
          -n1 true                     | tasks=1 cpus=2
          -n1 --exclusive true         | cpus=1
          -n1 --whole true             | cpus=4
          -n3 true                     | tasks=3 cpus=4
          -O -n12 true                 | tasks=12
          --ntasks-per-node=1 true     | tasks=1
          -c1 --mem-per-cpu=100 true   | cpus=2 memory_mb=200
          --gpus-per-task=1 true       | gpus=2 gpus_per_task=1
          --gres=none true             | set=CUDA_VISIBLE_DEVICES=
          -W 60 echo -n5               | straggler_seconds=60 command=2 tasks=2
          -K -t 1:30 -I true           | kill_on_failure=1 limit_seconds=90 queue_seconds=1
          -K0 --cpu-bind=q true        | kill_on_failure=0
          -w pc[1-2] -x alpha true     | tasks=2
          --export=A,B=1 true          | clear_environment=1 keep=A= set=B=1
          -o %x-%4j-%J-%2t-%q% true    | output=5%%t-0077-77.%s-%2t-%%q%%
          -o \\%j -i 1 true             | output=%%j error=%%j input_task=1
          --pty bash -i                | input_task=0 output_task=0 mpi=0
          -n1 /bin/hydra_pmi_proxy     | overlap=1
          cut -d : -n -f1              | command=0
          """)
  void translatesOptions(String arguments, String fields) {
    assertThat(plan(arguments))
        .contains(fields.split(" "))
        .noneMatch(field -> field.matches("(exit|message)=.*"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-n12",
        "-c3",
        "--mem=2G",
        "--gres=gpu:3",
        "-x beta",
        "-w alpha",
        "-N2",
        "-r1",
        "--jobid=78",
        "--nonsense=1",
        "--container-image=x",
        "-K2",
        "-W x",
        "-t x",
        "--open-mode=x",
        "-O -n5000",
        "a : -n 2"
      })
  void rejectsWhatTheJobCannotRun(String options) {
    assertThat(plan(options + " true")).containsAnyOf("exit=1", "exit=2").hasSizeLessThan(5);
  }

  /** An option that leaves the plan unchanged was neither obeyed nor reported. */
  @Test
  void dropsNoOptionSilently() {
    for (SlurmOption option : SrunOptions.STEP.options()) {
      if (option.support() == SlurmOption.Support.SATISFIED) {
        continue;
      }
      String value =
          switch (option.key()) {
            case "exclude" -> "=beta";
            case "exclusive" -> "=1";
            default -> option.syntax().isFlag() ? "" : "=3";
          };
      String others = option.key().matches("whole|mincpus") ? "-c1 " : "-G2 ";
      assertThat(plan(others + option.name() + value + " true"))
          .as(option.name())
          .isNotEqualTo(plan(others + "--mpi=pmi2 true"));
    }
  }

  @Test
  void declinesAnotherVersion() {
    assertThat(reply("step-0 1 true")).containsExactly("incompatible=1", "end=");
  }

  @Test
  void tablesCoverSlurmsManualPages() {
    SlurmManual.assertCovers(SrunOptions.JOB);
    SlurmManual.assertCovers(Salloc.OPTIONS);
    for (OptionTable table : List.of(SrunOptions.JOB, Salloc.OPTIONS)) {
      assertThat(SlurmManual.undeclaredVariables(table, "INPUT ENVIRONMENT VARIABLES"))
          .filteredOn(name -> !SrunOptions.IGNORED_VARIABLES.contains(name))
          .as("variables that only tune Slurm's own implementation")
          .allMatch(name ->
              name.matches(".*(PMI_|_MSG).*|SLURM_(CONF|DEBUG_FLAGS|DIST_PLANESIZE|TEST_EXEC)"));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          true                       | tasks=3; nodes=2; node=a 4 90 1 2 0; node=b 2 90 1 1 0
          -n1 true                   | nodes=1; task_cpus=2
          -n1 -w b true              | node=a 4 90 1 0 0; node=b 2 90 1 1 1
          -n6 true                   | node=a 4 90 1 4 0; node=b 2 90 1 2 0
          -n1 -c3 true               | node=b 2 90 1 0 0
          --ntasks-per-node=1 true   | tasks=2
          -n2 --gpus-per-task=1 true | task_gpus=1; node=a 4 90 1 1 0
          -o %N-%2n true             | output=%0N-%2n
          -N1 -n1 -r1 orted          | overlap=1; node=a 4 90 1 0 0
          -m cyclic true             | plane=1
          -m arbitrary -w b*2,a true | rank_shares=1,1,0; node=b 2 90 1 2 1
          -m arbitrary -w a -n2 true | exit=2
          -m arbitrary -w a,c true   | exit=1
          -n7 true                   | exit=1
          -N3 true                   | exit=1
          -w c true                  | exit=1
          --mem=91 true              | exit=1
          --gpus-per-task=1 true     | exit=1
          -n1 -w b --pty sh          | exit=2
          """)
  void limitsTheTasksOnEachNode(String arguments, String fields) {
    String job = " SLURM_NTASKS=3 SLURM_CPUS_PER_TASK=2 MOSEY_STEP_NODES=a:2:4:90:1,b:1:2:90:1";
    assertThat(reply("step-2 " + arguments.split(" ").length + " " + arguments + job))
        .contains(fields.split("; "));
  }

  private static List<String> planPrograms(String content) {
    return reply(
        "step-2 2 --multi-prog f "
            + JOB
            + " SRUN_FILE_MULTI_PROG="
            + HexFormat.of().formatHex(ByteText.bytes(content)));
  }

  @Test
  void asksForFilesAndParsesPrograms() {
    assertThat(plan("--multi-prog f")).containsExactly("SRUN_FILE_MULTI_PROG=f", "end=");
    assertThat(planPrograms("# a\n1 a %t-%o '%t b' \\\n5% ''\n\n* c\\ d\n"))
        .containsSequence(
            "program=1",
            "word=a",
            "word=%t-%o",
            "word=%%t b",
            "word=5%%",
            "word=",
            "program=0",
            "word=c d");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "0 a",
        "0-2 a",
        "1-0 a",
        "0,0,1 a",
        "0-1",
        "* a\n0 b",
        "* 'a",
        "0-999999999 a"
      })
  void rejectsProgramsThatDoNotMatchTheTasks(String content) {
    assertThat(planPrograms(content)).contains("exit=1");
  }
}
