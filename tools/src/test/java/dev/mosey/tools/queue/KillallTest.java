package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class KillallTest extends ToolTestBase {
  private static final String LIST_REQUEST = "GET /jobs?mine=true&scope=cluster&limit=500";
  private static final String CANCEL_BODY = "{\"waiting_only\":true}";

  @BeforeEach
  void stubResponses() {
    node.on(
        LIST_REQUEST,
        "{\"items\":[{\"id\":\"alpha.1\",\"name\":\"nightly\",\"state\":\"running\"},"
            + "{\"id\":\"alpha.2\",\"name\":\"nightly\",\"state\":\"waiting\"},"
            + "{\"id\":\"beta.3\",\"name\":\"\",\"state\":\"running\"}]}");
    node.on("POST /jobs/alpha.1/cancel", "{\"id\":\"alpha.1\",\"state\":\"running\"}");
    node.on("POST /jobs/alpha.2/cancel", "{\"id\":\"alpha.2\",\"state\":\"cancelled\"}");
    node.on("POST /jobs/beta.3/cancel", "{\"id\":\"beta.3\",\"state\":\"running\"}");
    node.on("POST /jobs/alpha.1/signal", "{\"id\":\"alpha.1\",\"state\":\"running\"}");
    node.on("POST /jobs/beta.3/signal", "{\"id\":\"beta.3\",\"state\":\"running\"}");
  }

  @Test
  void cancelsPendingJobsBeforeSignalling() {
    assertThat(cli.run("moskillall"))
        .isEqualTo(new CliResult(0, "alpha.2 cancelled\nalpha.1 TERM\nbeta.3 TERM\n", ""));
    assertThat(node.requestLines())
        .containsExactly(
            LIST_REQUEST,
            "POST /jobs/alpha.1/cancel",
            "POST /jobs/alpha.2/cancel",
            "POST /jobs/beta.3/cancel",
            "POST /jobs/alpha.1/cancel",
            "POST /jobs/beta.3/cancel");
    assertThat(node.requests().get(1).body()).isEqualTo(CANCEL_BODY);
    assertThat(node.requests().getLast().body()).doesNotContain("waiting_only");
    cli.run("moskillall -INT");
    assertThat(node.requests().getLast().body()).isEqualTo("{\"signal\":2,\"cancel\":true}");
  }

  @Test
  void nonTerminatingSignalLeavesPendingJobsQueued() {
    node.on("POST /jobs/alpha.2/signal", 409, "{\"title\":\"x\",\"code\":\"not_running\"}");
    assertThat(cli.run("moskillall -SIGUSR1"))
        .isEqualTo(new CliResult(0, "alpha.1 USR1\nbeta.3 USR1\n", ""));
    assertThat(node.requestLines()).noneMatch(line -> line.endsWith("cancel"));
    assertThat(node.requests().getLast().body()).isEqualTo("{\"signal\":10}");
  }

  @Test
  void selectsJobsByNameOrId() {
    assertThat(cli.run("moskillall -9 -J nightly").out())
        .isEqualTo("alpha.2 cancelled\nalpha.1 KILL\n");
    assertThat(cli.run("moskillall -KILL -Jbeta.3 -o quiet").out()).isEqualTo("beta.3\n");
    assertThat(cli.run("moskillall -J beta.3 --json").out())
        .isEqualTo("{\"items\":[{\"id\":\"beta.3\",\"state\":\"running\"}]}\n");
  }

  @Test
  void failsWhenNoJobsMatch() {
    CliResult noMatchResult =
        new CliResult(
            1, "", "moskillall: you have no matching jobs\nhint: run 'mosq ls' to list jobs\n");
    assertThat(cli.run("moskillall -J other")).isEqualTo(noMatchResult);
    assertThat(cli.run("moskillall -G 7")).isEqualTo(noMatchResult);
    assertThat(cli.run("moskillall -G1").status()).isZero();
  }

  @Test
  void cancelsJobRequeuedBeforeSignal() {
    node.on("POST /jobs/alpha.9/cancel", "{\"id\":\"alpha.9\",\"state\":\"running\"}");
    node.on("POST /jobs/alpha.9/cancel", "{\"id\":\"alpha.9\",\"state\":\"cancelled\"}");
    node.on("POST /jobs/alpha.9/signal", 409, "{\"title\":\"x\",\"code\":\"not_running\"}");
    node.on(LIST_REQUEST, "{\"items\":[{\"id\":\"alpha.9\",\"state\":\"running\"}]}");
    cli.run("mosq list all");
    assertThat(cli.run("moskillall -9")).isEqualTo(new CliResult(0, "alpha.9 cancelled\n", ""));
  }

  @Test
  void requiresConfirmationOnTerminal() {
    CliResult result = cli.onTerminal().withStdin("n\n").run("moskillall -9");
    assertThat(result.err())
        .isEqualTo(
            "moskillall: send KILL to 3 jobs? [y/N] moskillall: not confirmed; nothing was"
                + " changed\n");
    assertThat(result.status()).isEqualTo(1);
    assertThat(node.requestLines()).containsExactly(LIST_REQUEST);
    assertThat(cli.run("moskillall -9 -y").status()).isZero();
  }
}
