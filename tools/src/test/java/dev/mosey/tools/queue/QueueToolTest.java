package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QueueToolTest extends ToolTestBase {
  static final String PENDING_JOB =
      "{\"id\":\"alpha.17\",\"job\":\"alpha.17\",\"command\":[\"gzip\",\"-9\",\"big.tar\"],"
          + "\"state\":\"waiting\",\"user\":\"ann\",\"priority\":50,\"home\":\"alpha\","
          + "\"resources\":{\"cores\":1.0,\"memory_mb\":2048.0}}";
  static final String RUNNING_ARRAY =
      "{\"id\":\"alpha.18\",\"job\":\"alpha.18\",\"command\":[\"sim\"],\"state\":\"running\","
          + "\"user\":\"ann\",\"priority\":20,\"home\":\"alpha\",\"array\":\"1-100\","
          + "\"tasks\":{\"waiting\":60,\"running\":4,\"done\":35,\"failed\":1}}";
  static final String JOBS_PAGE = "{\"items\":[" + RUNNING_ARRAY + "," + PENDING_JOB + "]}";
  private static final String FAILED_JOB =
      "{\"id\":\"alpha.3\",\"job\":\"alpha.3\",\"command\":[\"false\"],\"state\":\"failed\","
          + "\"exit\":{\"code\":7}}";

  @Test
  void submitSendsAllOptions() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\",\"home\":\"alpha\"}");
    CliResult result =
        cli.withEnv("PATH", "/bin")
            .runArgs(
                List.of(
                    "mosq",
                    "submit",
                    "-J",
                    "a b",
                    "-p",
                    "10",
                    "-c",
                    "1.5",
                    "-m2G",
                    "-a",
                    "1-9%2",
                    "--after",
                    "alpha.3,alpha.4",
                    "--after-any=alpha.5",
                    "--after-each=alpha.6",
                    "--not=gamma",
                    "--retries=3",
                    "--node-loss=fail",
                    "-t",
                    "1h30m",
                    "--env",
                    "K=V=W",
                    "--export=none",
                    "--stdout",
                    "out.txt",
                    "--on",
                    "alpha,beta",
                    "--move",
                    "restart",
                    "--lease",
                    "5s",
                    "--begin",
                    "+90m",
                    "--lock",
                    "--hold",
                    "sh",
                    "-c",
                    "echo -x --json"));
    assertThat(result).isEqualTo(new CliResult(0, "alpha.19\n", ""));
    assertThat(node.requests().getFirst().headers().get("Idempotency-key")).matches("[0-9a-f]{32}");
    String body = node.requests().getFirst().body();
    assertThat(JsonText.parse(body))
        .isEqualTo(
            JsonText.parse(
                "{\"command\":[\"sh\",\"-c\",\"echo -x --json\"],\"kind\":\"command\",\"name\":\"a"
                    + " b\",\"priority\":10,\"resources\":{\"cores\":1.5,\"memory_mb\":2048},"
                    + "\"array\":\"1-9%2\",\"env\":{\"K\":\"V=W\"},\"cwd\":\""
                    + directory
                    + "\",\"cwd_id\":\""
                    + DirectoryId.of(directory)
                    + "\",\"stdout_file\":\""
                    + directory.resolve("out.txt")
                    + "\",\"time_limit_seconds\":5400,\"lease_seconds\":5,\"retries\":3,"
                    + "\"move\":\"restart\",\"node_loss\":\"fail\",\"lock\":true,"
                    + "\"on\":[\"alpha\",\"beta\"],\"not\":[\"gamma\"],"
                    + "\"after\":[\"alpha.3\",\"alpha.4\"],\"after_any\":[\"alpha.5\"],"
                    + "\"after_each\":\"alpha.6\","
                    + "\"begin\":\"+5400.0\",\"hold\":true}"));
  }

  @Test
  void warnsWhenNoNodeCanRunJob() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\",\"note\":\"no node can run this now: x\"}");
    assertThat(cli.run("mosq submit --on delta true"))
        .isEqualTo(new CliResult(0, "alpha.19\n", "mosq: no node can run this now: x\n"));
    assertThat(cli.run("mosq submit --on delta --json true").err()).isEmpty();
  }

  @Test
  void exportsEnvironmentWithoutTokenOrParentTaskVariables() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
    cli.withEnv("PATH", "/bin").withEnv("MOSEY_ID", "alpha.1").run("mosq submit true");
    JsonValue env = JsonText.parse(node.requests().getFirst().body()).get("env");
    assertThat(env.members()).containsKeys("PATH", "HOME");
    assertThat(env.members()).doesNotContainKeys("MOSEY_TOKEN", "MOSEY_ID");
  }

  @Test
  void submitsOneTaskPerStdinLine() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
    cli.withStdin("one\ntwo words\n").run("mosq submit --each-line - -- echo {}");
    assertThat(JsonText.parse(node.requests().getFirst().body()).texts("entries"))
        .containsExactly("one", "two words");
  }

  @Test
  void rejectsLinesWithNulBeforeSending() {
    assertThat(cli.withStdin("one\nt\0wo\n").run("mosq submit --each-line - -- echo {}").err())
        .isEqualTo(
            """
            mosq: standard input:2: not a text file: found a NUL byte
            hint: use --null for a list written by find -print0
            """);
    assertThat(node.requests()).isEmpty();
  }

  @Test
  void uploadsJarOncePerHash() throws IOException {
    Files.writeString(directory.resolve("a.jar"), "PK\003\004jar");
    String hash = sha256("PK\003\004jar");
    node.on("HEAD /blobs/" + hash, 404, "").on("HEAD /blobs/" + hash, 200, "");
    node.on("PUT /blobs", 201, "{\"sha256\":\"" + hash + "\",\"bytes\":7}");
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
    cli.run("mosq submit --jar a.jar --class x.Y -- 5");
    cli.run("mosq submit --jar a.jar --class x.Y -- 5");
    assertThat(node.requestLines())
        .containsExactly(
            "HEAD /blobs/" + hash, "PUT /blobs", "POST /jobs", "HEAD /blobs/" + hash, "POST /jobs");
    JsonValue body = JsonText.parse(node.requests().getLast().body());
    assertThat(body.text("kind")).isEqualTo("java");
    assertThat(body.text("class_name")).isEqualTo("x.Y");
    assertThat(body.get("jar")).hasToString("{\"sha256\":\"" + hash + "\",\"bytes\":7}");
  }

  private static String sha256(String text) {
    try {
      return java.util.HexFormat.of()
          .formatHex(
              java.security.MessageDigest.getInstance("SHA-256")
                  .digest(text.getBytes(java.nio.charset.StandardCharsets.UTF_8)));
    } catch (java.security.NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"--hold", "--wait", "--follow"})
  void repeatedKeyReportsThatAnotherEnvironmentIsIgnored(String option) {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\",\"repeated\":true}");
    assertThat(cli.run("mosq submit --key k --env LR=0.5 " + option + " true").err())
        .contains("alpha.19 was already submitted", "--env");
  }

  @Test
  void retriesSubmitAtSameNodeWithSameIdempotencyKey() {
    node.disconnectOn("POST /jobs")
        .on("POST /jobs", 201, "{\"id\":\"alpha.19\",\"repeated\":true}");
    try (FakeNode fallbackNode = new FakeNode()) {
      fallbackNode.on("POST /jobs", 201, "{\"id\":\"beta.1\"}");
      CliResult result =
          cli.withEnv("MOSEY_NODE", node.url() + "," + fallbackNode.url()).run("mosq submit true");
      assertThat(result.out()).isEqualTo("alpha.19\n");
      assertThat(fallbackNode.requests()).isEmpty();
    }
    assertThat(
            node.requests().stream()
                .map(request -> request.headers().get("Idempotency-key"))
                .distinct())
        .hasSize(1);
  }

  @Test
  void failsOverWhenNodeIsDown() {
    node.on("GET /jobs?scope=cluster&limit=500", JOBS_PAGE);
    cli.withEnv("MOSEY_NODE", "http://127.0.0.1:1, " + node.url());
    assertThat(cli.run("mosq listall -o quiet").status()).isZero();
  }

  @Test
  void waitReturnsHighestExitStatus() {
    node.on("GET /jobs/alpha.2/wait?timeout=30", "{\"id\":\"alpha.2\",\"state\":\"running\"}");
    node.on(
        "GET /jobs/alpha.2/wait?timeout=30",
        "{\"id\":\"alpha.2\",\"state\":\"done\",\"exit\":{\"code\":0}}");
    node.on("GET /jobs/alpha.3/wait?timeout=30", FAILED_JOB);
    assertThat(cli.run("mosq wait alpha.2-3"))
        .isEqualTo(new CliResult(7, "alpha.2 done\nalpha.3 failed: exit 7\n", ""));
    String killedJob = FAILED_JOB.replace("\"code\":7", "\"signal\":9,\"why\":\"time limit\"");
    node.on("GET /jobs/alpha.4/wait?timeout=30", killedJob.replace("alpha.3", "alpha.4"));
    assertThat(cli.run("mosq wait alpha.4"))
        .isEqualTo(new CliResult(137, "alpha.4 failed: signal 9 (time limit)\n", ""));
  }

  @Test
  void waitAndShowReportOutputCopyFailure() {
    String jobWithNote =
        "{\"id\":\"alpha.2\",\"state\":\"done\",\"exit\":{\"code\":0},"
            + "\"note\":\"its output was not copied to /x/y\"}";
    node.on("GET /jobs/alpha.2/wait?timeout=30", jobWithNote).on("GET /jobs/alpha.2", jobWithNote);
    assertThat(cli.run("mosq wait alpha.2"))
        .isEqualTo(
            new CliResult(
                0, "alpha.2 done\n", "mosq: alpha.2: its output was not copied to /x/y\n"));
    assertThat(cli.run("mosq show alpha.2").out())
        .contains("note        its output was not copied to /x/y\n");
  }

  @Test
  void waitReturns125ForMoseyErrors() {
    node.on("GET /jobs/alpha.2/wait?timeout=30", "{\"id\":\"alpha.2\",\"state\":\"cancelled\"}");
    assertThat(cli.run("mosq wait alpha.2").status()).isEqualTo(125);
    assertThat(cli.run("mosq wait alpha.9").status()).isEqualTo(125);
    assertThat(cli.run("mosq wait nonsense").status()).isEqualTo(125);
    assertThat(cli.run("mosq --node http://127.0.0.1:1 wait alpha.2").status()).isEqualTo(125);
    assertThat(cli.run("mosq submit --wait --no-such true").status()).isEqualTo(125);
    assertThat(cli.run("mosq submit --no-such true").status()).isEqualTo(2);
  }

  @Test
  void waitReturns124OnTimeout() {
    node.on("GET /jobs/alpha.2/wait?timeout=1", "{\"id\":\"alpha.2\",\"state\":\"running\"}");
    assertThat(cli.run("mosq wait alpha.2 --timeout 200ms"))
        .isEqualTo(new CliResult(124, "", "mosq: timed out waiting for alpha.2\n"));
  }

  @Test
  void waitReturnsHighestStatusOfArrayTasks() {
    String failedArray =
        RUNNING_ARRAY
            .replace("\"running\",\"user\"", "\"failed\",\"user\"")
            .replace("1-100", "1-2");
    node.on("GET /jobs/alpha.18/wait?timeout=30", failedArray);
    node.on(
        "GET /jobs?ids=alpha.18.1%2Calpha.18.2&limit=500",
        "{\"items\":[" + FAILED_JOB + "," + FAILED_JOB.replace(":7", ":3") + "]}");
    assertThat(cli.run("mosq wait alpha.18").status()).isEqualTo(7);
  }

  @Test
  void submitWithWaitPrintsIdAndReturnsExitStatus() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.3\"}");
    node.on("GET /jobs/alpha.3/wait?timeout=30", FAILED_JOB);
    assertThat(cli.run("mosq submit --wait false"))
        .isEqualTo(new CliResult(7, "alpha.3\n", "mosq: alpha.3 failed: exit 7\n"));
  }

  @Test
  void expandsArrayIntoTasks() {
    node.on(
        "GET /jobs?ids=alpha.18&limit=500",
        "{\"items\":[" + RUNNING_ARRAY.replace("1-100", "2-6:2") + "]}");
    node.on(
        "GET /jobs?ids=alpha.18.2%2Calpha.18.4%2Calpha.18.6&limit=500",
        "{\"items\":[" + FAILED_JOB + "],\"incomplete\":[\"beta\"]}");
    assertThat(cli.run("mosq list --elements --all alpha.18 --json").out())
        .isEqualTo("{\"items\":[" + FAILED_JOB + "],\"incomplete\":[\"beta\"]}\n");
  }

  @Test
  void cancelContinuesAfterError() {
    node.on("POST /jobs/alpha.17/cancel", PENDING_JOB.replace("waiting", "cancelled"));
    node.on(
        "POST /jobs/alpha.99/cancel",
        404,
        "{\"title\":\"there is no job alpha.99\",\"code\":\"not_found\",\"hint\":\"mosq list\"}");
    assertThat(cli.run("mosq delete alpha.99 alpha.17"))
        .isEqualTo(
            new CliResult(
                1, "alpha.17 cancelled\n", "mosq: there is no job alpha.99\nhint: mosq list\n"));
    assertThat(cli.run("mosq cancel alpha.99 --json"))
        .isEqualTo(
            new CliResult(
                1,
                "{\"error\":{\"code\":\"not_found\",\"message\":\"there is no job alpha.99\","
                    + "\"hint\":\"mosq list\"}}\n",
                ""));
  }

  @Test
  void cancelExplainsHowRunningJobIsTerminated() {
    node.on("POST /jobs/alpha.18/cancel", RUNNING_ARRAY);
    assertThat(cli.run("mosq cancel alpha.18"))
        .isEqualTo(
            new CliResult(
                0,
                "alpha.18 is being cancelled: SIGTERM now, SIGKILL after the grace period\n",
                ""));
  }

  @Test
  void cancelsTaskRangeInOneRequestAndJobsIndividually() {
    node.on("POST /jobs/alpha.18.1-10/cancel", RUNNING_ARRAY);
    node.on("POST /jobs/alpha.1/cancel", PENDING_JOB).on("POST /jobs/alpha.2/cancel", PENDING_JOB);
    assertThat(cli.run("mosq cancel alpha.18.1-10 alpha.1-2").status()).isZero();
    assertThat(node.requestLines())
        .containsExactly(
            "POST /jobs/alpha.18.1-10/cancel",
            "POST /jobs/alpha.1/cancel",
            "POST /jobs/alpha.2/cancel");
  }

  @Test
  void cancelAllRequiresConfirmationOnTerminal() {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", JOBS_PAGE);
    node.on("POST /jobs/alpha.17/cancel", PENDING_JOB)
        .on("POST /jobs/alpha.18/cancel", RUNNING_ARRAY);
    CliResult result = cli.onTerminal().withStdin("n\n").run("mosq cancel all");
    assertThat(result)
        .isEqualTo(
            new CliResult(
                1,
                "",
                "mosq: apply 'cancel' to all your jobs? [y/N] mosq: not confirmed; nothing was"
                    + " changed\n"));
    assertThat(node.requests()).isEmpty();
    assertThat(cli.run("mosq cancel -y all").status()).isZero();
    assertThat(node.requestLines())
        .contains("POST /jobs/alpha.17/cancel", "POST /jobs/alpha.18/cancel");
  }

  @Test
  void sendsJobControlRequests() {
    for (String subcommand : List.of("hold", "release", "run", "advance", "retard", "retry")) {
      node.on("POST /jobs/alpha.17/" + subcommand, PENDING_JOB);
      assertThat(cli.run("mosq " + subcommand + " alpha.17"))
          .isEqualTo(new CliResult(0, "alpha.17 waiting, priority 50\n", ""));
    }
    node.on("POST /jobs/alpha.17/priority", PENDING_JOB.replace("50", "10"));
    assertThat(cli.run("mosq cngpri 10 alpha.17").out())
        .isEqualTo("alpha.17 waiting, priority 10\n");
    assertThat(node.requests().getLast().body()).isEqualTo("{\"priority\":10}");
    node.on("POST /jobs/alpha.17/signal", "{\"id\":\"alpha.17\",\"message\":\"signal 9 sent\"}");
    assertThat(cli.run("mosq signal -9 alpha.17").out()).isEqualTo("alpha.17: signal 9 sent\n");
    cli.run("mosq signal SIGUSR1 alpha.17");
    assertThat(node.requests().getLast().body()).isEqualTo("{\"signal\":10}");
  }

  @Test
  void resolvesLastToNewestJob() {
    node.on("GET /jobs/last", PENDING_JOB).on("GET /jobs/alpha.17", PENDING_JOB);
    assertThat(cli.run("mosq show last --json"))
        .isEqualTo(new CliResult(0, PENDING_JOB + "\n", ""));
    node.on("GET /jobs/alpha.17.3", PENDING_JOB);
    assertThat(cli.run("mosq show last.3 --json"))
        .isEqualTo(new CliResult(0, PENDING_JOB + "\n", ""));
    assertThat(cli.run("mosq show last.x").status()).isEqualTo(2);
  }

  @Test
  void showPrintsJobDetails() {
    String job =
        FAILED_JOB.replace(
            "}}",
            "},\"moves\":[{\"from\":\"alpha\",\"to\":\"beta\",\"at\":\"2030-01-01T00:00:00Z\","
                + "\"pause_seconds\":0.034,\"reason\":\"balance\"}],\"cpu_seconds\":192.5,"
                + "\"lease_seconds\":10.0,\"home\":\"alpha\",\"host\":\"beta\","
                + "\"incarnation\":2}");
    node.on("GET /jobs/alpha.3", job);
    cli.withEnv("TZ", "Asia/Tokyo");
    assertThat(cli.run("mosq show alpha.3"))
        .isEqualTo(
            new CliResult(
                0,
                """
                id          alpha.3
                command     false
                state       failed, exit 7
                host        beta
                processor   3m12s
                home        alpha
                incarnation 2
                lease       10s
                moves
                  AT                   FROM   TO    PAUSE  GAIN  GAINED  REASON
                  2030-01-01T09:00:00  alpha  beta   34ms     -       -  balance
                """,
                ""));
  }

  @Test
  void showPrintsRecoveryTimeAfterHostLoss() {
    node.on(
        "GET /jobs/alpha.3",
        "{\"id\":\"alpha.3\",\"state\":\"running\",\"lease_seconds\":30.0,"
            + "\"recovery_seconds\":33.0}");
    assertThat(cli.run("mosq show alpha.3").out())
        .contains("lease       30s: requeued within 33s if its host is lost\n");
  }

  @Test
  void showPrintsInternalsLast() {
    node.on(
        "GET /jobs/alpha.3",
        """
        {"id":"alpha.3","state":"running","host":"beta","home":"alpha","where":["live"],
        "move":"live","incarnation":2,"restarts":0,"lease_seconds":600,"recovery_seconds":13,
        "checkpoint":{},"stdout_file":"/a","options":{"checkpoint_lease_ms":"10000",
        "snapshot":"f0","system":"home","system_of":"alpha","input":"b.txt","newer_key":"1"}}
        """);
    assertThat(cli.run("mosq show alpha.3").out())
        .endsWith(
            """
            input       b.txt
            state       running
            host        beta
            restarts    0
            stdout      /a
            system      home
            move        live
            home        alpha
            where       live
            incarnation 2
            lease       10m00s: requeued within 13s if its host is lost (short lease)
            short lease 10s, while there is a recent checkpoint
            newer key   1
            snapshot    f0
            system of   alpha
            """);
  }

  @Test
  void showListsEarlierAttempts() {
    node.on(
        "GET /jobs/alpha.3",
        "{\"id\":\"alpha.3\",\"state\":\"running\",\"attempts\":[{\"host\":\"beta\","
            + "\"incarnation\":1,\"started\":\"2030-01-01T00:00:00Z\","
            + "\"ended\":\"2030-01-01T01:00:00Z\",\"reason\":\"beta was lost\"}]}");
    assertThat(cli.run("mosq show alpha.3").out())
        .endsWith(
            """
            earlier attempts
              STARTED              ENDED                HOST  REASON
              2030-01-01T00:00:00  2030-01-01T01:00:00  beta  beta was lost
            """);
  }

  @Test
  void showPrintsCancellationReasonOnce() {
    String job = "{\"id\":\"alpha.3\",\"state\":\"cancelled\",\"reason\":\"cancelled by ann\"";
    node.on("GET /jobs/alpha.3", job + ",\"exit\":{\"why\":\"cancelled by ann\"}}");
    assertThat(cli.run("mosq show alpha.3").out())
        .isEqualTo("id          alpha.3\nstate       cancelled, cancelled by ann\n");
    node.on("GET /jobs/alpha.4", job + ",\"exit\":{\"signal\":15}}");
    assertThat(cli.run("mosq show alpha.4").out())
        .contains("state       cancelled, signal 15\nreason      cancelled by ann\n");
  }

  @Test
  void whyPrintsReasonsAndStatistics() {
    node.on(
        "GET /jobs/alpha.17/why?node=beta",
        "{\"id\":\"alpha.17\",\"state\":\"waiting\",\"summary\":\"no node has 2 GiB free\","
            + "\"reason\":\"memory\",\"nodes\":[{\"node\":\"beta\",\"could\":false,"
            + "\"why\":\"1.5 GiB free\"}],\"figures\":{\"load\":1.5}}");
    assertThat(cli.run("mosq why alpha.17 beta -o wide"))
        .isEqualTo(
            new CliResult(
                0,
                """
                no node has 2 GiB free

                NODE  COULD  WHY
                beta  no     1.5 GiB free
                figures: load 1.50
                """,
                ""));
    assertThat(cli.run("mosq why alpha.17 beta -o quiet").out()).isEqualTo("memory\n");
  }

  @Test
  void summarizesUsersJobsWithoutSubcommand() {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", JOBS_PAGE);
    node.on("GET /history?mine=true&limit=20", "{\"items\":[" + FAILED_JOB + "]}");
    node.on(
        "GET /jobs/alpha.3/output?stream=stderr&offset=0&limit=400",
        200,
        Map.of(),
        "\nno such thing\nmore\n");
    assertThat(cli.run("mosq"))
        .isEqualTo(
            new CliResult(
                0,
                """
                4 running, 61 waiting, 1 failed; the last finished job failed
                PID       STATE    HOST  TIME    DONE  LEFT  WHAT
                alpha.18  running  -        -  36/100     -  sim
                alpha.18 running, 1 of 100 failed (sim)
                alpha.3 failed, exit 7 (false): no such thing
                """,
                ""));
    assertThat(cli.run("mosq --json").out())
        .contains("\"running\":4")
        .contains("\"stderr\":\"no such thing\"");
  }

  @Test
  void retryFailsIfTheJobIsCancelledAgainForItsDependency() {
    node.on(
        "POST /jobs/alpha.2/retry",
        """
        {"id": "alpha.2", "state": "cancelled", "changed": 1, "cause": "dependency_failed",
         "reason": "it waited for alpha.1"}
        """);
    CliResult result = cli.run("mosq retry alpha.2");
    assertThat(result.err()).contains("alpha.1", "--dependents");
    assertThat(result.status()).isEqualTo(1);
  }
}
