package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonText;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SbatchOptionsTest extends ToolTestBase {
  private CliResult submit(String options) throws IOException {
    Files.writeString(directory.resolve("job.sh"), "#!/bin/sh\n#SBATCH -c 2\ntrue\n");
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
        "--time=UNLIMITED | time_limit_seconds |",
        "-c 4 --mem-per-cpu=500 | resources | {\"cores\":4,\"memory_mb\":2000}",
        "-N 1 -n 3 | resources | {\"cores\":6}",
        "-p gpu -C avx | where | [\"gpu\",\"avx\"]",
        "-p gpu,ssd | on | [\"beta\",\"gamma\"]",
        "-p mosey | where |",
        "--open-mode=append | slurm | {\"append\":true}",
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
    var actual = JsonText.parse(node.requests().getLast().body()).get(field);
    assertThat(actual.asText() == null && !actual.isNull() ? actual.toString() : actual.asText())
        .isEqualTo(value);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "-N 2 | --nodes=2 is not supported: a task runs on a single node",
        "-n 8 | --ntasks=8 may need several nodes",
        "-t soon | invalid value 'soon' for --time: expected a duration such as 90",
        "--mem=much | invalid value 'much' for --mem: expected a size",
        "-d singleton | --dependency=singleton is not supported",
        "-C [a*2] | labels can only be combined with '&'",
        "--open-mode=write | invalid value 'write' for --open-mode: expected append or truncate",
        "--container=x | --container is not supported",
        "--signal=USR3 | invalid signal 'USR3' for --signal",
        "--frob | unknown or unsupported option --frob"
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
        .isEqualTo("sbatch: ignoring options that have no effect in Mosey: --partition\n");
    assertThat(JsonText.parse(node.requests().getLast().body()).has("where")).isFalse();
  }

  @Test
  void reportsScriptErrorWithLineNumber() throws IOException {
    Files.writeString(directory.resolve("job.sh"), "#!/bin/sh\n#SBATCH -c 2\n#SBATCH -N 2\ntrue\n");
    assertThat(cli.run("sbatch job.sh").err())
        .startsWith("sbatch: job.sh:3: --nodes=2 is not supported");
    assertThat(cli.run("mosq submit --script job.sh").err())
        .startsWith("mosq: job.sh:3: --nodes=2 is not supported");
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
  void expandsHostList() {
    assertThat(Scontrol.expandHostList("n[08-10,3],login"))
        .isEqualTo(List.of("n08", "n09", "n10", "n3", "login"));
  }
}
