package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Replays the commands that Slurm clients such as Nextflow and Snakemake run, and checks the output
 * that they parse.
 */
class SlurmClientsTest extends ToolTestBase {
  private static final String ARRAY =
      "{\"id\":\"alpha.18\",\"job\":\"alpha.18\",\"name\":\"sweep\",\"state\":\"running\","
          + "\"user\":\"ann\",\"array\":\"0-9\","
          + "\"tasks\":{\"waiting\":6,\"running\":1,\"done\":3}}";
  private static final String ARRAY_TASKS =
      "{\"items\":[{\"tasks\":\"0-2\",\"state\":\"done\"},{\"tasks\":\"3\",\"state\":\"running\"},"
          + "{\"tasks\":\"4-9\",\"state\":\"waiting\"}]}";

  private static final String NODES =
      "{\"items\":[{\"name\":\"alpha\",\"state\":\"up\",\"slots\":4,\"running\":0},"
          + "{\"name\":\"beta\",\"state\":\"up\",\"slots\":4,\"running\":1,"
          + "\"labels\":[\"live\",\"main\"]}]}";

  @BeforeEach
  void prepare() {
    cli.withEnv("USER", "ann");
    node.on("HEAD /blobs/*", "").on("POST /jobs", 201, "{\"id\":\"alpha.17\"}");
    node.on("GET /jobs/alpha.18/elements", ARRAY_TASKS).on("GET /nodes", NODES);
  }

  private static String job(int number, String name, String state) {
    return ("{\"id\":\"alpha.%1$d\",\"job\":\"alpha.%1$d\",\"name\":\"%2$s\",\"state\":\"%3$s\","
            + "\"user\":\"ann\"}")
        .formatted(number, name, state);
  }

  private static String page(String... jobs) {
    return "{\"items\":[" + String.join(",", jobs) + "]}";
  }

  private JsonValue lastRequestBody() {
    return JsonText.parse(node.requests().getLast().body());
  }

  private CliResult run(String... arguments) {
    return cli.runArgs(List.of(arguments));
  }

  @Test
  void supportsNextflow() throws IOException {
    Files.writeString(
        directory.resolve(".command.run"),
        """
        #!/bin/bash
        #SBATCH -J nf-align
        #SBATCH -o /data/ab/.command.log
        #SBATCH --no-requeue
        #SBATCH --signal B:USR2@30
        #SBATCH -c 2
        #SBATCH -t 01:30:00
        #SBATCH --mem 2048M
        #SBATCH -p main
        # NEXTFLOW TASK: align
        set -e
        """);
    assertThat(run("sbatch", ".command.run"))
        .isEqualTo(new CliResult(0, "Submitted batch job 17804355691\n", ""));
    JsonValue body = lastRequestBody();
    assertThat(body.text("name")).isEqualTo("nf-align");
    assertThat(body.text("stdout_file")).isEqualTo("/data/ab/.command.log");
    assertThat(body.text("node_loss")).isEqualTo("fail");
    assertThat(body.texts("where")).containsExactly("main");
    assertThat(body.text("time_limit_seconds")).isEqualTo("5400");
    assertThat(body.get("resources")).hasToString("{\"cores\":2,\"memory_mb\":2048}");
    assertThat(body.get("slurm"))
        .hasToString(
            "{\"partition\":\"main\",\"cpus_per_task\":2,\"signal\":12,\"signal_seconds\":30,"
                + "\"batch\":true,\"script\":\""
                + directory
                + "/.command.run\"}");
    String pendingJob = job(17, "nf-a", "waiting").replace("}", ",\"partition\":\"main\"}");
    String list = page(pendingJob, job(16, "nf-b", "failed"), ARRAY);
    node.on("GET /jobs?scope=cluster&user=ann&ended=true&since=*", list);
    assertThat(run("squeue", "--noheader", "-o", "%i %t", "-t", "all", "-u", "ann").out())
        .isEqualTo(
            """
            17804355691 PD
            18804355691_0 CD
            18804355691_1 CD
            18804355691_2 CD
            16804355691 F
            18804355691_[4-9] PD
            18804355691_3 R
            """);
    // With a queue configured, Nextflow queries only that partition.
    assertThat(
            run("squeue", "--noheader", "-o", "%i %t", "-t", "all", "-p", "main", "-u", "ann")
                .out())
        .isEqualTo("17804355691 PD\n");
    node.on("POST /jobs/17804355691/cancel", job(17, "nf-a", "cancelled"));
    node.on(
        "POST /jobs/16804355691/cancel", 409, "{\"code\":\"ended\",\"title\":\"it has ended\"}");
    assertThat(run("scancel", "17804355691", "16804355691")).isEqualTo(new CliResult(0, "", ""));
  }

  @Test
  void supportsSnakemake() {
    CliResult result =
        cli.withEnv("SLURM_ARRAY_TASK_ID", "of an outer job")
            .runArgs(
                List.of(
                    "sbatch",
                    "--parsable",
                    "--job-name",
                    "3f1c",
                    "--output",
                    "/logs/%j.log",
                    "--export=ALL",
                    "--comment",
                    "rule_a",
                    "-A",
                    "lab",
                    "-p",
                    "main",
                    "-t",
                    "10",
                    "--mem",
                    "100",
                    "--ntasks=1",
                    "--cpus-per-task=1",
                    "-D",
                    directory.toString(),
                    "--wrap=echo \"{}\""));
    assertThat(result).isEqualTo(new CliResult(0, "17804355691\n", ""));
    JsonValue body = lastRequestBody();
    assertThat(body.text("stdout_file")).isEqualTo("/logs/%j.log");
    assertThat(body.text("time_limit_seconds")).isEqualTo("600");
    assertThat(body.get("slurm"))
        .hasToString(
            "{\"partition\":\"main\",\"account\":\"lab\",\"comment\":\"rule_a\","
                + "\"ntasks\":1,\"cpus_per_task\":1}");
    assertThat(body.get("env").members())
        .containsKeys("HOME", "SLURM_SUBMIT_DIR")
        .doesNotContainKey("SLURM_ARRAY_TASK_ID");
    String list = page(job(17, "3f1c", "done"), job(16, "other", "running"));
    node.on("GET /jobs?scope=cluster&user=ann&ended=true&since=*", list);
    assertThat(
            cli.run(
                    "sacct -X --parsable2 --clusters all --noheader --format=JobIdRaw,State"
                        + " --starttime 2030-01-01T10:00 --endtime now --name 3f1c")
                .out())
        .isEqualTo("17804355691|COMPLETED\n");
    node.on("GET /jobs?scope=cluster&ended=true&since=*", list);
    assertThat(cli.run("squeue --format=%i|%T --states=all --noheader --name 3f1c").out())
        .isEqualTo("17804355691|COMPLETED\n");
    assertThat(cli.run("scontrol show config").out()).contains("MinJobAge", "= 3600 sec");
  }

  @Test
  void supportsSubmitit() throws IOException {
    Files.writeString(
        directory.resolve("submission.sh"),
        """
        #!/bin/bash
        #SBATCH --array=0-9%4
        #SBATCH --job-name=submitit
        #SBATCH --mem=4GB
        #SBATCH --nodes=1
        #SBATCH --ntasks-per-node=1
        #SBATCH --open-mode=append
        #SBATCH --output=log/%A_%a_0_log.out
        #SBATCH --error=log/%A_%a_0_log.err
        #SBATCH --signal=USR2@90
        #SBATCH --time=60
        #SBATCH --wckey=submitit
        srun --unbuffered python -m submitit.core._submit log
        """);
    node.on("POST /jobs", 201, "{\"id\":\"alpha.17\"}");
    assertThat(run("sbatch", "submission.sh").out()).containsPattern("job ([0-9]+)");
    JsonValue body = lastRequestBody();
    assertThat(body.text("array")).isEqualTo("0-9%4");
    assertThat(body.text("stderr_file")).isEqualTo(directory + "/log/%A_%a_0_log.err");
    assertThat(body.get("env").text("SLURM_ARRAY_TASK_COUNT")).isEqualTo("10");
    node.on("GET /jobs?ids=18804355691%2C16804355691&*", page(ARRAY, job(16, "x", "lost")));
    node.on(
        "GET /jobs?ids=alpha.18.0*",
        page("{\"id\":\"alpha.18.3\",\"job\":\"alpha.18\",\"task\":3,\"state\":\"running\"}"));
    CliResult result = cli.run("sacct -o JobID,State --parsable2 -j 18804355691 -j 16804355691");
    String states =
        """
        JobID|State
        18804355691_3|RUNNING
        18804355691_[4-9]|PENDING
        16804355691|NODE_FAIL
        """;
    assertThat(result).isEqualTo(new CliResult(0, states, ""));
    node.on("POST /jobs/18804355691.3/cancel", "{}").on("POST /jobs/18804355691.4-9/signal", "{}");
    assertThat(body.get("slurm").isTrue("append")).isTrue();
    node.on("POST /jobs/18804355691.3/retry", "{}");
    assertThat(cli.run("scontrol requeue 18804355691_3")).isEqualTo(new CliResult(0, "", ""));
    assertThat(node.requests().getLast().body()).isEqualTo("{\"running\":true}");
    assertThat(run("scancel", "18804355691_3").status()).isZero();
    assertThat(run("scancel", "--signal", "USR1", "18804355691_[4-9]").status()).isZero();
    assertThat(node.requests().getLast().body()).isEqualTo("{\"signal\":10,\"target\":\"steps\"}");
  }

  @Test
  void exposesLabelsAsPartitions() {
    assertThat(cli.run("sinfo").out())
        .isEqualTo(
            """
            PARTITION AVAIL  TIMELIMIT  NODES  STATE NODELIST
            mosey*       up   infinite      1    mix beta
            mosey*       up   infinite      1   idle alpha
            main         up   infinite      1    mix beta
            """);
    assertThat(cli.run("sinfo -h -p main -o %R:%D").out()).isEqualTo("main:1\n");
    // Toil selects a partition by these columns.
    assertThat(run("sinfo", "-a", "-o", "%P %G %l %p %c %m").out())
        .endsWith("\nmain (null) infinite 1 4 N/A\n");
    assertThat(cli.run("sinfo -h -n alpha -o %n:%c").out()).isEqualTo("alpha:4\n");
    assertThat(cli.run("scontrol show partition main").out())
        .startsWith("PartitionName=main\n")
        .contains(
            " Default=NO ",
            " MaxTime=UNLIMITED ",
            "\n   Nodes=beta\n",
            " State=UP TotalCPUs=4 TotalNodes=1 ");
    String jobInPartition = job(17, "a", "running").replace("}", ",\"partition\":\"main\"}");
    node.on("GET /jobs?scope=cluster*", page(jobInPartition, job(16, "b", "running")));
    assertThat(cli.run("squeue -h -o %i:%P").out())
        .isEqualTo("17804355691:main\n16804355691:mosey\n");
    assertThat(cli.run("squeue -h -p main -o %j").out()).isEqualTo("a\n");
  }

  @Test
  void supportsBatchtools() {
    node.on("GET /jobs?scope=cluster&user=ann&*", page(ARRAY));
    assertThat(
            cli.run("squeue --user=ann --states=PD,CF,RF,RH,RQ,SE --noheader --format=%i -r")
                .out()
                .lines())
        .hasSize(6)
        .startsWith("18804355691_4")
        .endsWith("18804355691_9");
    assertThat(cli.run("squeue --user= --states=R,S,CG,RS,SI,SO,ST --noheader --format=%i -r"))
        .isEqualTo(new CliResult(0, "18804355691_3\n", ""));
  }

  @Test
  void passesSnakemakesAccountCheck() {
    node.on("GET /shares", page());
    String manager = "sacctmgr -n -s list user ann format=account%256";
    String share = "sshare -U --format Account%256 --noheader";
    assertThat(List.of(cli.run(manager), cli.run(share))).containsOnly(new CliResult(0, "", ""));
    cli.withEnv("MOSEY_ACCOUNTS", "lab");
    assertThat(List.of(cli.run(manager), cli.run(share)))
        .containsOnly(new CliResult(0, " ".repeat(253) + "lab \n", ""));
  }

  @Test
  void showsTimeLimit() {
    String jobWithLimit = job(17, "a", "waiting").replace("}", ",\"time_limit_seconds\":93784.0}");
    node.on("GET /jobs?*", page(jobWithLimit, job(16, "b", "waiting")));
    assertThat(cli.run("squeue -h -o %l:%L").out())
        .isEqualTo("1-02:03:04:1-02:03:04\nUNLIMITED:UNLIMITED\n");
    assertThat(cli.run("sacct -n -P -o TimeLimit -s PD").out())
        .isEqualTo("1-02:03:04\nUNLIMITED\n");
  }

  @Test
  void supportsParslAndDask() {
    node.on("GET /jobs?ids=17804355691%2C16804355691&*", page(job(17, "block", "running")));
    assertThat(
            run("squeue", "--noheader", "--format=%i %t", "--job", "17804355691,16804355691").out())
        .isEqualTo("17804355691 R\n");
    cli.withStdin(
        """
        #!/usr/bin/env bash
        #SBATCH -J dask-worker
        #SBATCH -n 1
        #SBATCH --cpus-per-task=4
        #SBATCH --mem=15G
        #SBATCH -t 00:30:00
        python -m distributed.cli.dask_worker
        """);
    assertThat(run("sbatch").out()).isEqualTo("Submitted batch job 17804355691\n");
    assertThat(lastRequestBody().get("resources")).hasToString("{\"cores\":4,\"memory_mb\":15360}");
    assertThat(lastRequestBody().text("stdout_file")).isEqualTo(directory + "/slurm-%j.out");
  }
}
