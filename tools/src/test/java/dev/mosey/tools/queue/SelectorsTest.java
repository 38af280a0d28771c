package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests job selection on the command line: IDs, ranges, names, {@code last} and {@code all}. */
class SelectorsTest extends ToolTestBase {
  @BeforeEach
  void stubResponses() {
    node.on("GET /jobs/last", "{\"id\":\"alpha.18\"}");
  }

  private void assertSendsRequests(String line, String... requests) {
    cli.run(line);
    assertThat(node.requestLines()).as(line).contains(requests);
  }

  @Test
  void selectsByIdRangeTaskLastAndAll() {
    assertSendsRequests("mosq cancel alpha.17", "POST /jobs/alpha.17/cancel");
    assertSendsRequests(
        "mosq cancel alpha.20-21", "POST /jobs/alpha.20/cancel", "POST /jobs/alpha.21/cancel");
    assertSendsRequests("mosq cancel alpha.18.3", "POST /jobs/alpha.18.3/cancel");
    assertSendsRequests("mosq cancel alpha.18.4-9", "POST /jobs/alpha.18.4-9/cancel");
    assertSendsRequests("mosq cancel last", "POST /jobs/alpha.18/cancel");
    assertSendsRequests("mosq cancel last.5", "POST /jobs/alpha.18.5/cancel");
    assertSendsRequests("mosq cancel last.6-7", "POST /jobs/alpha.18.6-7/cancel");
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[{\"id\":\"beta.1\"}]}");
    assertSendsRequests("mosq cancel all -y", "POST /jobs/beta.1/cancel");
    assertSendsRequests("mosq list all", "GET /jobs?ids=beta.1&limit=500");
    assertSendsRequests("mosq logs last", "GET /jobs/alpha.18");
    assertSendsRequests("migrate last out", "POST /processes/alpha.18/migrate");
  }

  @Test
  void mosixJOptionSelectsByName() {
    node.on("GET /history?mine=true&name=*", "{\"items\":[]}");
    node.on(
        "GET /jobs?mine=true&scope=cluster&name=*",
        "{\"items\":[{\"id\":\"alpha.1\",\"name\":\"nightly\"},"
            + "{\"id\":\"alpha.2\",\"name\":\"sim\"},"
            + "{\"id\":\"beta.1\",\"name\":\"nightly\"}]}");
    assertSendsRequests(
        "mosq -j delete nightly", "POST /jobs/alpha.1/cancel", "POST /jobs/beta.1/cancel");
    assertSendsRequests("mosq -j cngpri 10 nightly alpha.7", "POST /jobs/beta.1/priority");
    assertSendsRequests("mosq run -j sim", "POST /jobs/alpha.2/run");
    assertThat(node.requestLines()).contains("POST /jobs/alpha.7/priority");
    assertThat(node.requestLines()).doesNotContain("POST /jobs/alpha.2/cancel");
    assertThat(cli.run("mosq -j delete weekly").err()).contains("'weekly' is not a job ID");
  }

  @Test
  void namedJobInWrongStateIsNotReportedAsMissing() {
    node.on("GET /history?mine=true&name=*", "{\"items\":[]}");
    node.on("GET /jobs?mine=true&scope=cluster&state=waiting&name=*", "{\"items\":[]}");
    node.on(
        "GET /jobs?mine=true&scope=cluster&name=*",
        "{\"items\":[{\"id\":\"alpha.1\",\"name\":\"sim\",\"state\":\"running\"}]}");
    assertThat(cli.run("mosq hold sim").err()).contains("'hold'", "alpha.1", "running");
    assertThat(cli.run("mosq hold other").err()).contains("'other' is not a job ID");
    assertThat(node.requestLines()).noneMatch(request -> request.startsWith("POST"));
  }

  @Test
  void nameOfRunningJobDoesNotFallBackToOlderFinishedJob() {
    node.on(
        "GET /history?mine=true&name=*",
        "{\"items\":[{\"id\":\"alpha.1\",\"name\":\"sim\",\"state\":\"done\"}]}");
    node.on(
        "GET /jobs?mine=true&scope=cluster&name=*",
        "{\"items\":[{\"id\":\"alpha.2\",\"name\":\"sim\",\"state\":\"running\"}]}");
    for (String filter : List.of("state=waiting", "state=held")) {
      node.on("GET /jobs?mine=true&scope=cluster&" + filter + "&name=*", "{\"items\":[]}");
    }
    for (String subcommand : List.of("retry", "hold", "release", "top", "bottom")) {
      CliResult result = cli.run("mosq " + subcommand + " sim");
      assertThat(node.requestLines()).noneMatch(request -> request.startsWith("POST"));
      assertThat(result.err()).contains("alpha.2", "running");
      assertThat(result.status()).isEqualTo(1);
    }
  }

  @Test
  void cancelReportsThatJobAlreadyFinished() {
    node.on("POST /jobs/alpha.1/cancel", "{\"id\":\"alpha.1\",\"state\":\"failed\"}");
    assertThat(cli.run("mosq cancel alpha.1").out()).contains("has finished", "failed");
  }

  @Test
  void cancelOnUnreachableHostDoesNotMentionSigterm() {
    node.on("POST /jobs/alpha.1/cancel", "{\"id\":\"alpha.1\",\"state\":\"unknown\"}");
    assertThat(cli.run("mosq cancel alpha.1").out())
        .contains("unreachable")
        .doesNotContain("SIGTERM");
  }

  @Test
  void treatsArgumentWithoutDotAsJobName() {
    node.on(
        "GET /jobs?mine=true&scope=cluster&name=*",
        "{\"items\":[{\"id\":\"alpha.1\",\"name\":\"sim\",\"submitted\":\"2001-01-01T00:00:00Z\"},"
            + "{\"id\":\"beta.2\",\"name\":\"sim\"}]}");
    node.on(
        "GET /history?mine=true&name=*",
        "{\"items\":[{\"id\":\"alpha.9\",\"name\":\"old\"},{\"id\":\"alpha.3\",\"name\":\"old\"},"
            + "{\"id\":\"alpha.4\",\"name\":\"v1.2\"}]}");
    assertSendsRequests("mosq cancel sim", "POST /jobs/alpha.1/cancel", "POST /jobs/beta.2/cancel");
    assertSendsRequests("mosq show old", "GET /jobs/alpha.9");
    assertSendsRequests("mosq wait old", "GET /jobs/alpha.9/wait?timeout=30");
    assertSendsRequests("mosq show -j v1.2", "GET /jobs/alpha.4");
    assertSendsRequests("mosq why old", "GET /jobs/alpha.9/why");
    assertThat(cli.run("mosq logs sim").err())
        .startsWith(
            "mosq: several jobs are named sim; using alpha.1 (unknown), not beta.2 (unknown)\n");
    assertThat(cli.run("mosq show older").err())
        .startsWith("mosq: 'older' is not a job ID or the name of a matching job of yours");
    node.on(
        "GET /processes?mine=true&limit=500",
        "{\"items\":[{\"id\":\"alpha.1.1\",\"job\":\"alpha.1\"},"
            + "{\"id\":\"alpha.1.2\",\"job\":\"alpha.1\"},"
            + "{\"id\":\"alpha.7\",\"job\":\"alpha.7\"}]}");
    assertSendsRequests(
        "migrate -j sim out",
        "POST /processes/alpha.1.1/migrate",
        "POST /processes/alpha.1.2/migrate");
    assertThat(node.requestLines()).doesNotContain("POST /processes/alpha.7/migrate");
  }

  @Test
  void retryListsOrRetriesCancelledDependents() {
    node.on("POST /jobs/alpha.1/retry", "{\"id\":\"alpha.1\",\"state\":\"waiting\"}");
    node.on(
        "GET /history?mine=true&state=cancelled&limit=500",
        """
        {"items":[
        {"id":"alpha.4","submitted":"4","after":["alpha.3"],"cause":"dependency_failed"},
        {"id":"alpha.3","submitted":"3","after":["alpha.1"],"reason":"it waited for alpha.1"},
        {"id":"alpha.5","submitted":"5","after":["alpha.1"],"reason":"cancelled by ann"},
        {"id":"alpha.6","submitted":"6","after":["alpha.2"],"reason":"it waited for alpha.2"}]}
        """);
    assertThat(cli.run("mosq retry alpha.1"))
        .isEqualTo(
            new CliResult(
                0,
                "alpha.1 waiting\n",
                """
                mosq: dependent jobs alpha.3 alpha.4 remain cancelled
                hint: run 'mosq retry alpha.3 alpha.4', or add --dependents next time
                """));
    cli.run("mosq retry --followers alpha.1");
    assertThat(node.requestLines())
        .endsWith(
            "POST /jobs/alpha.1/retry", "POST /jobs/alpha.3/retry", "POST /jobs/alpha.4/retry");
  }

  @Test
  void allRequiresConfirmationOnTerminal() {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[{\"id\":\"beta.1\"}]}");
    assertThat(cli.onTerminal().withStdin("n\n").run("mosq cancel all").status()).isEqualTo(1);
    assertThat(node.requestLines()).noneMatch(line -> line.startsWith("POST"));
    cli.withStdin("y\n").run("mosq cancel all");
    assertThat(node.requestLines()).contains("POST /jobs/beta.1/cancel");
  }

  @Test
  void listAllSucceedsWithoutJobs() {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[]}");
    assertThat(cli.run("mosq list all").status()).isZero();
  }
}
