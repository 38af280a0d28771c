package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SbatchOptionsTest extends ToolTestBase {
  private JsonValue body() {
    return JsonText.parse(node.requests().getLast().body());
  }

  private CliResult submit(String options) throws IOException {
    return submit(options, "#SBATCH -c 2");
  }

  private CliResult submit(String options, String header) throws IOException {
    Files.writeString(directory.resolve("job.sh"), "#!/bin/sh\n" + header + "\ntrue\n");
    node.on("HEAD /blobs/*", "").on("POST /jobs", 201, "{\"id\":\"alpha.17\"}");
    node.on(
        "GET /nodes",
        "{\"items\":[{\"name\":\"alpha\"},{\"name\":\"beta\",\"labels\":[\"gpu\",\"ssd\"]},"
            + "{\"name\":\"gamma\",\"labels\":[\"gpu\"]}]}");
    return cli.run("sbatch " + options + " job.sh");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "-t 90 | time_limit_seconds | 5400",
        "-t 1:30 | time_limit_seconds | 90",
        "-t 1-2 | time_limit_seconds | 93600",
        "-t 1-2:03:04 | time_limit_seconds | 93784",
        "--time=UNLIMITED | time_limit_seconds | 0",
        "-c 4 --mem-per-cpu=500 | resources | {\"cores\":4,\"memory_mb\":2000}",
        "-N 1 -n 3 | resources | {\"cores\":6}",
        "-p gpu -C avx | where | [\"gpu\",\"avx\"]",
        "-p gpu,ssd | where_any | [[\"gpu\",\"ssd\"]]",
        "-n 4 | resources | {\"cores\":8}",
        "--tasks-per-node=4 | resources | {\"cores\":8}",
        "--nodes=-4 -n 2 | resources | {\"cores\":4}",
        "-N 2 -n 1 | resources | {\"cores\":2}",
        "-N 1 -n 3 | options.nodes | 1-1",
        "-n 1 | options |",
        "-N 1-3 -n 2 | options.nodes | 1-3",
        "-n 4 | options.nodes | 1-128",
        "-n 7 --ntasks-per-node=4 | options.nodes | 2-128",
        "-N 3 --ntasks-per-node=2 | options.ranks | 6",
        "-N 2 -n 3 --mem-per-cpu=10 | resources | {\"cores\":6,\"memory_mb\":60}",
        "-N 2 --mem=10 -G 4 | resources | {\"cores\":4,\"memory_mb\":10,\"gpu\":2}",
        "-N 2 -n 4 --gpus-per-task=1 | options.divided | cores,gpu",
        "-N 2 -w beta | options.required_nodes | beta",
        "-O -n 8 | resources | {\"cores\":2}",
        "--mincpus=5 | resources | {\"cores\":5}",
        "--gres=gpu:0 | resources | {\"cores\":2}",
        "--gres=scratch:2K,gpu | resources | {\"cores\":2,\"gpu\":1,\"scratch\":2048}",
        "-G 2 --cpus-per-gpu=3 --mem-per-gpu=1G | resources |"
            + " {\"cores\":6,\"memory_mb\":2048,\"gpu\":2}",
        "-G 2 --ntasks-per-gpu=2 | resources | {\"cores\":8,\"gpu\":2}",
        "-n 3 --ntasks-per-gpu=2 | resources | {\"cores\":6,\"gpu\":2}",
        "-n 3 --gpus-per-task=1 | resources | {\"cores\":6,\"gpu\":3}",
        "--gres=gpu:A100:1 | gpu_type | a100",
        "--gres=gpu:3090:1 | gpu_type | 3090",
        "--exclusive | exclusive | true",
        "--exclusive --mem-per-cpu=1G | resources | {\"cores\":2}",
        "--mem-per-cpu=1G | slurm.mem_per_cpu_mb | 1024",
        "--nice=-5 | priority | 45",
        "--res=x | slurm.reservation | x",
        "--mincpus=0 | resources | {\"cores\":2}",
        "-x node[08-10] | not | [\"node08\",\"node09\",\"node10\"]",
        "-w Alpha.lab.example | on | [\"alpha\"]",
        "-t 9999-0 | time_limit_seconds | 0",
        "-t -1 | time_limit_seconds | 0",
        "--partition= | where |",
        "-d singleton | singleton | true",
        "-d afternotok:alpha.3 | after_not_ok | [\"alpha.3\"]",
        "-d after:alpha.3 | after_start | [\"alpha.3\"]",
        "--nice=5 | priority | 55",
        "--workdir=/ -o x.out | stdout_file | /x.out",
        "-a [1-3]%0 | array | 1-3",
        "-A lab -q high --cluster=mosey | slurm.account | lab",
        "-p mosey | where |",
        "--open-mode=append | slurm.append | true",
        "--gres=gpu:a100:2 | resources | {\"cores\":2,\"gpu\":2}",
        "-a 5 | array | 5-5",
        "--begin=now+2hours | begin | +7200.0",
        "--nice | priority | 80",
        "--job=short | name | short",
        "-Jletter | name | letter",
        "-J one -J two | name | two",
        "-D / -o x.out | stdout_file | /x.out",
        "-H | hold | true"
      })
  void mapsOptionsToSubmitFields(String options, String field, String value) throws IOException {
    assertThat(submit(options))
        .isEqualTo(new CliResult(0, "Submitted batch job 17804355691\n", ""));
    JsonValue actual = JsonText.parse(node.requests().getLast().body());
    for (String name : field.split("\\.")) {
      actual = actual.get(name);
    }
    assertThat(actual.asText() == null && !actual.isNull() ? actual.toString() : actual.asText())
        .isEqualTo(value);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "-N 3-2 | expected a positive number or a range",
        "-N 2 -G 3 | cannot be divided evenly",
        "-w beta -x beta | --exclude=beta excludes every requested node",
        "-N x | invalid value 'x' for --nodes",
        "--open-mode= | invalid value '' for --open-mode",
        "--nice=x | invalid value 'x' for --nice",
        "--gres=gpu:-1 | invalid value 'gpu:-1' for --gres",
        "--gres=gpu:a:1,gpu:b:1 | only one GPU type",
        "-c 999999 -n 999999 | cannot request more than",
        "--deadline=now+1hour -t 90 | the job cannot finish by --deadline",
        "--uid=somebody-else | --uid=somebody-else is not supported",
        "--gid=987654 | --gid=987654 is not supported",
        "-i in-%a | --input=in-%a is not supported",
        "--gp=1 | option --gp is ambiguous",
        "-n 1 : -n 2 | heterogeneous jobs are not supported",
        "-t soon | invalid value 'soon' for --time: expected a duration such as 90",
        "--mem=much | invalid value 'much' for --mem: expected a size",
        "-d after:1+5 | a dependency cannot have a delay",
        "-d afterok:1?afterok:2 | cannot be combined with '?'",
        "-C [a*2] | have the same constraints",
        "--open-mode=write | invalid value 'write' for --open-mode: expected append or truncate",
        "--container=x | --container is not supported",
        "--signal=USR3 | invalid signal 'USR3' for --signal",
        "--frob | unknown option --frob"
      })
  void rejectsInvalidAndUnsupportedOptions(String options, String message) throws IOException {
    CliResult result = submit(options);
    assertThat(result.status()).isEqualTo(2);
    assertThat(result.err()).startsWith("sbatch: ").contains(message);
    assertThat(node.requestLines()).doesNotContain("POST /jobs");
  }

  @Test
  void ignoresUnknownPartition() throws IOException {
    assertThat(submit("-p long").err())
        .isEqualTo("sbatch: ignoring --partition=long: no node has such a label\n");
    assertThat(JsonText.parse(node.requests().getLast().body()).has("where")).isFalse();
  }

  @Test
  void reportsScriptErrorWithLineNumber() throws IOException {
    Files.writeString(
        directory.resolve("job.sh"), "#!/bin/sh\n#SBATCH -c 2\n#SBATCH --bb=x\ntrue\n");
    assertThat(cli.run("sbatch job.sh").err())
        .startsWith("sbatch: job.sh:3: --bb is not supported");
    assertThat(cli.run("mosq submit --script job.sh").err())
        .startsWith("mosq: job.sh:3: --bb is not supported");
  }

  @Test
  void mosqSubmitReadsSbatchDirectives() throws IOException {
    node.on("HEAD /blobs/*", "").on("POST /jobs", 201, "{\"id\":\"alpha.17\"}");
    Files.writeString(
        directory.resolve("job.sh"),
        "#!/bin/sh\r\n#SBATCH -J theirs -c 4\r\n#SBATCH -A lab\r\ntrue\r\n");
    assertThat(cli.run("mosq submit -J mine --script job.sh").out()).isEqualTo("alpha.17\n");
    var body = JsonText.parse(node.requests().getLast().body());
    assertThat(body.text("name")).isEqualTo("mine");
    assertThat(body.get("resources")).hasToString("{\"cores\":4}");
    assertThat(body.has("slurm")).isTrue();
    assertThat(body.has("stdout_file")).isFalse();
  }

  @Test
  void resolvesJobNumbersInDependencies() throws IOException {
    node.on("GET /jobs/16804355691", "{\"id\":\"alpha.16\"}");
    node.on("GET /jobs/15804355691", "{\"id\":\"alpha.15\"}");
    submit("-d afterok:16804355691:15804355691");
    assertThat(JsonText.parse(node.requests().getLast().body()).texts("after"))
        .containsExactly("alpha.16", "alpha.15");
  }

  @Test
  void mosqCancelAcceptsSlurmJobNumbers() {
    node.on("GET /jobs/17804355691", "{\"id\":\"alpha.17\"}");
    node.on("POST /jobs/alpha.17/cancel", "{\"id\":\"alpha.17\",\"state\":\"cancelled\"}");
    node.on("POST /jobs/alpha.17.4-9/cancel", "{\"state\":\"cancelled\"}");
    assertThat(cli.run("mosq cancel 17804355691").out()).isEqualTo("alpha.17 cancelled\n");
    assertThat(cli.run("mosq cancel 17804355691_[4-9]").status()).isZero();
  }

  @Test
  void commandLineOverridesVariablesWhichOverrideDirectives() throws IOException {
    cli = cli.withEnv("SBATCH_JOB_NAME", "variable").withEnv("SBATCH_MEM_PER_CPU", "300");
    assertThat(submit("-J line", "#SBATCH -J script --mem=1G -t 1").err()).isEmpty();
    assertThat(body().text("name")).isEqualTo("line");
    assertThat(body().get("resources")).hasToString("{\"memory_mb\":300}");
    assertThat(body().text("time_limit_seconds")).isEqualTo("60");
  }

  @Test
  void printsTheAssignedNumber() {
    node.on("HEAD /blobs/*", "").on("POST /jobs", 201, "{\"id\":\"alpha.17\",\"number\":12345678}");
    assertThat(cli.run("sbatch --parsable --wrap true").out()).isEqualTo("12345678\n");
  }

  @Test
  void omitsOnlyRecordedSettingsForAnOlderNode() {
    node.on("HEAD /blobs/*", "").on("POST /jobs", 400, "{}");
    cli.run("sbatch -A lab --open-mode=append --exclusive --wrap true");
    assertThat(body().get("slurm")).hasToString("{\"append\":true}");
    assertThat(body().isTrue("exclusive")).isTrue();
  }

  @Test
  void omitsOnlyAnOptionalNodeCountForAnOlderNode() {
    node.on("HEAD /blobs/*", "").on("POST /jobs", 400, "{}");
    cli.run("sbatch -n 4 --wrap true");
    assertThat(body().has("options")).isFalse();
    assertThat(body().get("resources").text("cores")).isEqualTo("4");
    cli.run("sbatch -N 2-3 -n 4 --wrap true");
    assertThat(body().get("options").text("nodes")).isEqualTo("2-3");
  }

  @Test
  void reportsConflictingMemoryOptions() throws IOException {
    assertThat(submit("--mem=1G --mem-per-cpu=5").err()).contains("ignoring --mem-per-cpu=5");
    assertThat(body().get("resources").text("memory_mb")).isEqualTo("1024");
  }

  @Test
  void readsDirectivesAsSlurmDoes() throws IOException {
    String header =
        """
        #SBATCH -t 5#it's a comment
        #SBATCH--comment="a#b"
        #SBATCH --mail-type=END
        #SBATCH --mail-type=FAIL --mail-user=<you>@lab.example
        #SBATCH --parsable
        """;
    assertThat(submit("-H", header)).isEqualTo(new CliResult(0, "17804355691\n", ""));
    assertThat(body().text("time_limit_seconds")).isEqualTo("300");
    assertThat(body().get("slurm").text("comment")).isEqualTo("a#b");
    assertThat(body().text("notify")).contains("'<you>@lab.example'").doesNotContain("= done");
  }

  @Test
  void combinesBothKindsOfDirective() throws IOException {
    submit("-H", "#SBATCH -x beta -c 2 --mem=1G\n#MOSEY --not gamma -c 3");
    assertThat(body().texts("not")).containsExactly("beta", "gamma");
    assertThat(body().get("resources")).hasToString("{\"cores\":3,\"memory_mb\":1024}");
  }

  @Test
  void doesNotDropPbsRequests() throws IOException {
    assertThat(submit("-H", "#PBS -t 1-9").err()).contains("job.sh:2: #PBS and #BSUB options");
    assertThat(submit("-H", "#PBS -t 1-9\n#SBATCH -a 1-9").err()).contains("ignoring");
    assertThat(submit("--ignore-pbs", "#PBS -t 1-9").err()).isEmpty();
  }

  @Test
  void dependencyWithoutTypeMeansAfterany() throws IOException {
    node.on("GET /jobs/16804355691", "{\"id\":\"alpha.16\"}");
    node.on("GET /jobs/15804355691", "{\"id\":\"alpha.15\"}");
    assertThat(submit("-d afterok:16804355691_1,15804355691").err()).contains("means afterany");
    assertThat(body().texts("after")).containsExactly("alpha.16.1");
    assertThat(body().texts("after_any")).containsExactly("alpha.15");
  }

  @Test
  void readsInputFromTheJobsDirectory() throws IOException {
    Files.writeString(directory.resolve("in"), "wrong");
    Files.writeString(Files.createDirectory(directory.resolve("sub")).resolve("in"), "ok");
    submit("-D sub -i in");
    assertThat(body().get("stdin").text("bytes")).isEqualTo("2");
  }

  @Test
  void nestedJobInheritsOnlyTheUsersVariables() throws IOException {
    List<String> stale =
        List.of("SLURM_ARRAY_TASK_ID", "SLURM_MEM_PER_CPU", "MOSEY_GPU", "CUDA_VISIBLE_DEVICES");
    stale.forEach(name -> cli = cli.withEnv(name, "7"));
    cli = cli.withEnv("SLURM_TMPDIR", "/scratch").withEnv("SLURM_CPUS_PER_TASK", "7");
    submit("-H");
    assertThat(body().get("env").members().keySet()).doesNotContainAnyElementsOf(stale);
    assertThat(body().get("env").text("SLURM_TMPDIR")).isEqualTo("/scratch");
    assertThat(body().get("env").text("SLURM_CPUS_PER_TASK")).isEqualTo("2");
  }

  @Test
  void obeysUmaskAndErrorStatusVariables() throws IOException {
    cli = cli.withEnv("SLURM_UMASK", "0027").withEnv("SLURM_EXIT_ERROR", "63");
    submit("-H");
    assertThat(body().get("env").text("MOSEY_UMASK")).isEqualTo("0027");
    assertThat(submit("--frob").status()).isEqualTo(63);
  }

  @Test
  void notesSignalWithoutTimeLimit() throws IOException {
    assertThat(submit("--signal USR1@5").err()).contains("only if the job has a time limit");
    assertThat(submit("--signal USR1@5 -t 0").err()).contains("only if the job has a time limit");
    assertThat(submit("--signal USR1@5 -t 1").err()).isEmpty();
  }

  @Test
  void acceptsHarmlessOptionsOfTheRelease() throws IOException {
    node.on("POST /jobs?dry_run=true", 403, "{}");
    CliResult result =
        submit(
            "--mem=0 --nice=-5 --deadline=now+1hour -t 30 --uid="
                + System.getProperty("user.name")
                + " --gid="
                + Files.getAttribute(Path.of("/proc/self"), "unix:gid"));
    assertThat(result.status()).as(result.err()).isZero();
    assertThat(result.err()).contains("--mem=0", "ignoring --nice=-5", "--deadline");
    assertThat(JsonText.parse(node.requests().getLast().body()).members())
        .doesNotContainKeys("exclusive", "priority");
  }
}
