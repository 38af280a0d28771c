package dev.mosey.tools.queue;

import static dev.mosey.tools.queue.QueueToolTest.JOBS_PAGE;
import static dev.mosey.tools.queue.QueueToolTest.PENDING_JOB;
import static dev.mosey.tools.queue.QueueToolTest.RUNNING_ARRAY;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/** Tests {@code mosq list} and the related listing subcommands. */
class ListCommandsTest extends ToolTestBase {
  @Test
  void listsPendingJobsWithPidFirstAndPriorityFifth() {
    node.on("GET /jobs?state=waiting%2Cheld%2Cfrozen&scope=cluster&limit=500", JOBS_PAGE);
    assertThat(cli.run("mosq list"))
        .isEqualTo(
            new CliResult(
                0,
                """
                PID       USER   MEM   TASKS  PRI  FROM   STATE                          COMMAND
                alpha.18  ann      -  36/100  RUN  alpha  waiting:60,running:4,failed:1  sim
                alpha.17  ann   2.0G       1   50  alpha  waiting                        %s
                """
                    .formatted("gzip -9 big.tar"),
                ""));
    assertThat(node.requests().getFirst().headers())
        .containsEntry("Authorization", "Bearer secret");
  }

  @Test
  void reportsIncompleteListInJsonOrOnStderr() {
    String incomplete =
        "{\"items\":[" + PENDING_JOB + "],\"incomplete\":[\"beta\"],\"notes\":[\"beta is away\"]}";
    node.on("GET /jobs?scope=local&limit=500", incomplete);
    assertThat(cli.run("mosq locallistall --json"))
        .isEqualTo(new CliResult(0, incomplete + "\n", ""));
    assertThat(cli.run("mosq locallistall -o quiet"))
        .isEqualTo(new CliResult(0, "alpha.17\n", "mosq: beta is away\n"));
  }

  @Test
  void listsRequestedJobsWhenOneHomeIsUnreachable() {
    node.on(
        "GET /jobs?ids=alpha.17%2Cbeta.2&limit=500",
        "{\"items\":["
            + PENDING_JOB
            + "],\"incomplete\":[\"beta\"],"
            + "\"notes\":[\"beta is away since 2030-01-01T00:00:00Z\"]}");
    cli.withEnv("TZ", "Asia/Tokyo");
    assertThat(cli.run("mosq list alpha.17 beta.2 -o quiet"))
        .isEqualTo(
            new CliResult(0, "alpha.17\n", "mosq: beta is away since 2030-01-01T09:00:00\n"));
  }

  @Test
  void followsPagination() {
    node.on(
        "GET /jobs?scope=cluster&limit=500", "{\"items\":[" + PENDING_JOB + "],\"next\":\"a/17\"}");
    node.on(
        "GET /jobs?scope=cluster&limit=10000&after=a%2F17", "{\"items\":[" + RUNNING_ARRAY + "]}");
    assertThat(cli.run("mosq listall -o quiet").out()).isEqualTo("alpha.17\nalpha.18\n");
  }

  private static String page(int rows) {
    return "{\"items\":["
        + String.join(",", Collections.nCopies(rows, PENDING_JOB))
        + "],\"next\":\"n\"}";
  }

  @Test
  void shrinksPageLimitWhenRowsAreLarge() {
    String row =
        PENDING_JOB.replace("\"command\":[", "\"command\":[\"" + "b".repeat(1 << 20) + "\",");
    node.on("GET /jobs?scope=cluster&limit=500", "{\"items\":[" + row + "],\"next\":\"n\"}");
    node.on("GET /jobs?scope=cluster&limit=3&after=n", "{\"items\":[" + RUNNING_ARRAY + "]}");
    assertThat(cli.run("mosq listall -o quiet").out()).isEqualTo("alpha.17\nalpha.18\n");
  }

  /** An unbounded list would exhaust the tool's heap. */
  @Test
  void truncatesHugeListWithWarning() {
    node.on("GET /jobs?scope=cluster&limit=500", page(500));
    node.on("GET /jobs?scope=cluster&limit=9500&after=n", page(9_500));
    CliResult result = cli.run("mosq listall");
    assertThat(result.out().lines()).hasSize(10_001);
    assertThat(result.err()).contains("showing the first 10000 rows; use --limit N for more");
  }

  @Test
  void filtersByNameBeforeApplyingLimit() {
    String nightly = PENDING_JOB.replace("{\"id\"", "{\"name\":\"nightly\",\"id\"");
    String secondNightly = nightly.replace("alpha.17", "alpha.19");
    node.on(
        "GET /jobs?scope=cluster&name=nightly&limit=500",
        "{\"items\":[" + RUNNING_ARRAY + "," + nightly + "," + secondNightly + "]}");
    assertThat(cli.run("mosq listall -j nightly -o quiet").out()).isEqualTo("alpha.17\nalpha.19\n");
    assertThat(cli.run("mosq listall -j nightly --limit 1 -o quiet").out()).isEqualTo("alpha.17\n");
  }

  @Test
  void truncatesCommandToTerminalWidth() {
    node.on("GET /jobs?scope=cluster&limit=500", JOBS_PAGE.replace("big.tar", "b".repeat(200)));
    String table =
        cli.onTerminal()
            .withEnv("NO_COLOR", "1")
            .withEnv("COLUMNS", "70")
            .run("mosq listall")
            .out();
    assertThat(table.lines()).allSatisfy(line -> assertThat(line.length()).isLessThanOrEqualTo(70));
    assertThat(table).contains("gzip -9 bbb").endsWith("~\n");
  }

  @Test
  void printsFullLinesToPipe() {
    String widePage = JOBS_PAGE.replace("big.tar", "b".repeat(200)).replace("ann", "a".repeat(90));
    node.on("GET /jobs?scope=cluster&limit=500", widePage);
    assertThat(cli.withEnv("COLUMNS", "70").run("mosq listall").out().lines())
        .satisfiesExactly(
            header -> assertThat(header).startsWith("PID ").endsWith(" COMMAND"),
            first -> assertThat(first).startsWith("alpha.18 ").endsWith(" sim"),
            second -> assertThat(second).startsWith("alpha.17 ").endsWith("b".repeat(200)));
  }

  @Test
  void usesColourOnTerminalUnlessDisabled() {
    node.on("GET /jobs?scope=cluster&limit=500", JOBS_PAGE);
    assertThat(cli.run("mosq listall").out()).doesNotContain("\033[");
    assertThat(cli.onTerminal().run("mosq listall").out()).contains("\033[32mRUN\033[0m");
    assertThat(cli.withEnv("NO_COLOR", "1").run("mosq listall").out()).doesNotContain("\033[");
  }

  @Test
  void filtersApplyToListedIds() {
    node.on("GET /jobs?ids=beta.1&*", "{\"items\":[{\"id\":\"beta.1\",\"array\":\"1-99999\"}]}");
    node.on(
        "GET /jobs/beta.1/elements",
        "{\"items\":[{\"tasks\":\"1-6\",\"state\":\"done\"},{\"tasks\":\"7-9\","
            + "\"state\":\"failed\"}]}");
    node.on("GET /jobs?ids=beta.1.7&*", "{\"items\":[{\"id\":\"beta.1.7\",\"state\":\"failed\"}]}");
    assertThat(cli.run("mosq ls beta.1 --tasks --state failed --limit 1 -o quiet").out())
        .isEqualTo("beta.1.7\n");
    assertThat(cli.run("mosq ls beta.1 -u bob -o quiet")).isEqualTo(new CliResult(0, "", ""));
  }

  @Test
  void selectsTaskOfNamedArray() {
    node.on("HEAD /nodes/fit", 404, "");
    node.on(
        "GET /jobs?mine=true*",
        """
        {"items": [{"id": "alpha.4", "name": "fit", "state": "running", "array": "1-2",
                    "tasks": {"running": 2}}]}
        """);
    node.on("GET /history*", "{\"items\":[]}");
    node.on("GET /jobs?ids=alpha.4.1&*", "{\"items\":[{\"id\":\"alpha.4.1\"}]}");
    assertThat(cli.run("mosq ls --tasks fit.1 -o quiet").out()).isEqualTo("alpha.4.1\n");
  }
}
