package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.json.JsonValue;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which jobs a reused name, or {@code all}, selects. */
class JobNamesTest extends ToolTestBase {
  private static final Instant START = Instant.parse("2001-01-01T00:00:00Z");

  private final List<JsonValue> queue = new ArrayList<>();
  private final List<JsonValue> history = new ArrayList<>();
  private List<String> unreachableHomes = List.of();
  private List<String> idleHomes = List.of();

  private JsonValue.Members job(String command, String state, long submittedSecond) {
    return new JsonValue.Members()
        .put("id", "alpha." + (queue.size() + history.size() + 1))
        .put("name", "w")
        .put("command", List.of(command))
        .put("state", state)
        .put("submitted", START.plusSeconds(submittedSecond));
  }

  /** Adds a job that took one second. */
  private JsonValue.Members finished(String command, String state, long submittedSecond) {
    JsonValue.Members job =
        job(command, state, submittedSecond)
            .put("ended", START.plusSeconds(submittedSecond + 1))
            .put("exit", state.equals("failed") ? Map.of("code", 7) : null);
    history.addFirst(job);
    node.on("GET /jobs/" + job.text("id") + "/wait*", job.toString());
    return job;
  }

  /** Adds a job that is going to succeed. */
  private JsonValue.Members running(String command, long submittedSecond) {
    JsonValue.Members job = job(command, "running", submittedSecond);
    queue.add(job);
    node.on("GET /jobs/" + job.text("id") + "/wait*", job.toString().replace("running", "done"));
    return job;
  }

  private CliResult run(String line) {
    node.on(
        "GET /jobs?mine=true*",
        new JsonValue.Members()
            .put("items", queue)
            .put("incomplete", unreachableHomes)
            .put("idle", idleHomes)
            .toString());
    node.on("GET /history?mine=true*", new JsonValue.Members().put("items", history).toString());
    return cli.run(line);
  }

  private List<String> posts() {
    return node.requests().stream()
        .filter(request -> request.line().startsWith("POST"))
        .map(request -> request.line() + " " + request.body())
        .toList();
  }

  @Test
  void earlyFailureCountsWhileSiblingRuns() {
    finished("false", "failed", 0);
    running("sleep", 60);
    assertThat(run("mosq wait w").status()).isEqualTo(7);
    assertThat(run("mosq wait all").status()).isEqualTo(7);
    assertThat(run("mosq logs w").err()).contains("using alpha.2", "not alpha.1 (failed)");
    run("mosq submit --after w -- true");
    assertThat(posts()).singleElement().asString().contains("\"after\":[\"alpha.1\",\"alpha.2\"]");
  }

  @Test
  void failureInSubmissionLoopCountsAfterAllHaveFinished() {
    for (int i = 0; i < 20; i++) {
      finished("sim", i == 0 ? "failed" : "done", 2L * i);
    }
    assertThat(run("mosq wait w").status()).isEqualTo(7);
    run("mosq submit --after w -- true");
    assertThat(posts()).singleElement().asString().contains("\"after\":[\"alpha.1\",\"alpha.20\"]");
  }

  @ParameterizedTest
  @CsvSource({"other,86400", "sim,20"})
  void failureOfEarlierRunIsOnlyReported(String command, long submittedSecond) {
    finished("sim", "failed", 0);
    running(command, submittedSecond);
    CliResult result = run("mosq wait w");
    assertThat(result.status()).isZero();
    assertThat(result.err()).contains("alpha.1 (failed)");
    assertThat(run("mosq wait w --since 2000-01-01").status()).isEqualTo(7);
  }

  @Test
  void failureCountsIfTheLaterJobHasOtherInputs() {
    finished("sim", "failed", 0).put("options", Map.of("inputs", "one"));
    running("sim", 20).put("options", Map.of("inputs", "two"));
    assertThat(run("mosq wait w").status()).isEqualTo(7);
  }

  @Test
  void cancellationCountsOnlyAfterLastSubmission() {
    finished("typo", "cancelled", 0);
    running("sim", 2);
    finished("other", "cancelled", 3);
    assertThat(run("mosq wait w").out()).isEqualTo("alpha.2 done\nalpha.3 cancelled\n");
  }

  @Test
  void jobFromFastClockHidesNoFailure() {
    finished("false", "failed", 0);
    finished("true", "done", Duration.ofDays(100_000).toSeconds());
    assertThat(run("mosq wait w").status()).isEqualTo(7);
  }

  @Test
  void unreachableHomeIsNotMistakenForUnknownName() {
    unreachableHomes = List.of("beta");
    for (String line : List.of("wait w", "wait all", "cancel w", "logs w", "retry w")) {
      assertThat(run("mosq --json " + line).out()).as(line).contains("\"code\":\"away\"");
    }
  }

  @Test
  void retrySkipsSupersededJobAndKeepsSuccessfulTasksOfRunningArray() {
    finished("old", "failed", 0);
    running("sim", 10).put("tasks", Map.of("running", 1, "done", 5, "failed", 2));
    assertThat(run("mosq retry w").err()).contains("not retrying alpha.1");
    assertThat(posts()).containsExactly("POST /jobs/alpha.2/retry {\"failed_only\":true}");
  }

  @Test
  void findsNameOnNodeWithoutNameFilter() {
    finished("false", "failed", 0);
    node.on("GET /history?mine=true&name=w&limit=500", 400, "{\"code\":\"bad_request\"}");
    assertThat(run("mosq wait w").status()).isEqualTo(7);
  }

  @Test
  void dottedNameNeedsOptionOnlyIfItLooksLikeAnId() {
    running("a", 0).put("name", "job.sh");
    running("b", 0).put("name", "v1.2");
    assertThat(run("mosq wait job.sh").status()).isZero();
    assertThat(run("mosq cancel v1.2").err()).contains("-j v1.2");
    assertThat(run("mosq logs v1.2").err()).contains("-j v1.2");
  }

  @Test
  void shortNumberIsNameFirstAndJobNumberSecond() {
    running("a", 0).put("name", "20300131");
    node.on("GET /jobs/20300131", "{\"id\":\"beta.7\"}")
        .on("GET /jobs/12345678", "{\"id\":\"alpha.5\"}");
    run("mosq cancel 20300131 12345678");
    assertThat(node.requestLines())
        .endsWith("POST /jobs/alpha.1/cancel", "POST /jobs/alpha.5/cancel");
  }

  @ParameterizedTest
  @CsvSource({"mosq wait w", "mosq wait --since 1h w", "mosq submit --after w -- true"})
  void waitsUntilIdleMachineThatJustFailedIsRemoved(String line) {
    running("sim", 0);
    unreachableHomes = List.of("beta");
    idleHomes = unreachableHomes;
    node.on("POST /jobs*", "{\"id\":\"alpha.2\"}");
    node.on(
        "GET /jobs?mine=true*",
        new JsonValue.Members()
            .put("items", queue)
            .put("incomplete", unreachableHomes)
            .put("undecided", unreachableHomes)
            .toString());
    assertThat(run(line).status()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"true,0,0", "false,125,1"})
  void unreachableHomeFailsCommandUnlessItWasIdle(boolean isIdle, int waitStatus, int status) {
    running("sim", 0);
    unreachableHomes = List.of("beta");
    idleHomes = isIdle ? unreachableHomes : List.of();
    node.on("POST /jobs*", "{\"id\":\"alpha.1\"}");
    assertThat(run("mosq wait w").status()).isEqualTo(waitStatus);
    assertThat(run("mosq submit --after w -- true").status()).isEqualTo(status);
    assertThat(run("mosq cancel all").status()).isEqualTo(status);
    assertThat(node.requestLines()).endsWith("POST /jobs/alpha.1/cancel");
  }

  @Test
  void oversizedJobIsNotReportedAsUnreachableHome() {
    node.on(
        "GET /jobs?mine=true*",
        "{\"items\":[],\"incomplete\":[\"beta\"],\"oversized\":[\"beta\"]}");
    CliResult result = run("mosq cancel w");
    assertThat(result.status()).isNotZero();
    assertThat(result.err()).contains("too large").doesNotContain("unreachable");
  }
}
