package dev.mosey.tools.follow;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.ToolTestBase;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WaitCommandTest extends ToolTestBase {
  private static final String ARRAY =
      "{\"id\":\"alpha.18\",\"state\":\"%s\",\"array\":\"1-4\",\"tasks\":{%s}}";

  @BeforeEach
  void stubResponses() {
    for (int seconds : new int[] {1, 30}) {
      String request = "GET /jobs/alpha.18/wait?timeout=" + seconds;
      node.on(request, ARRAY.formatted("running", "\"running\":3,\"done\":1"))
          .on(request, ARRAY.formatted("running", "\"running\":1,\"done\":3"))
          .on(request, ARRAY.formatted("done", "\"done\":4"));
    }
  }

  @Test
  void redrawsAndErasesProgressBarOnTerminal() {
    CliResult result = cli.onTerminal().run("mosq wait alpha.18");
    String firstBar = "alpha.18 running [#####---------------] 1 of 4 finished, 3 running";
    String secondBar = "alpha.18 running [###############-----] 3 of 4 finished, 1 running";
    String eraseSequence = "\r" + " ".repeat(secondBar.length()) + "\r";
    assertThat(result)
        .isEqualTo(
            new CliResult(
                0, "alpha.18 done\n", "\r" + firstBar + "\r" + secondBar + eraseSequence));
  }

  @Test
  void progressBarFitsNarrowTerminal() {
    CliResult result = cli.onTerminal().withEnv("COLUMNS", "30").run("mosq wait alpha.18");
    assertThat(result.err().split("\r")).allSatisfy(part -> assertThat(part).hasSizeLessThan(30));
  }

  @Test
  void omitsProgressBarWithoutTerminalOrWithJson() {
    assertThat(cli.run("mosq wait alpha.18").err()).isEmpty();
    try (FakeNode otherNode = new FakeNode()) {
      otherNode.on(
          "GET /jobs/alpha.18/wait?timeout=1", ARRAY.formatted("running", "\"running\":4"));
      otherNode.on("GET /jobs/alpha.18/wait?timeout=1", ARRAY.formatted("done", "\"done\":4"));
      assertThat(cli.withNode(otherNode).onTerminal().run("mosq wait alpha.18 --json").err())
          .isEmpty();
    }
  }

  @Test
  void followHonoursTimeout() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    String outputRequest = "GET /jobs/alpha.1/output?stream=";
    Map<String, String> runningHeaders = Map.of("Mosey-State", "running");
    node.on(outputRequest + "stdout&offset=0&wait=1", 200, runningHeaders, "");
    node.on(outputRequest + "stderr&offset=0", 200, runningHeaders, "");
    CliResult result = cli.run("mosq submit --follow --timeout 0 -- sleep 30");
    assertThat(result.status()).isEqualTo(124);
    assertThat(result.err()).contains("timed out waiting for alpha.1");
  }

  @Test
  void reportsMissingResultFilesOnce() {
    String reason = "it left no r*";
    String job =
        """
        {"id":"alpha.%d","state":"%s","note":"%s","exit":{"code":%d,"why":"%3$s"}}\
        """;
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    node.on("GET /jobs/alpha.1/wait?timeout=30", job.formatted(1, "done", reason, 0));
    node.on("GET /jobs/alpha.2/wait?timeout=30", job.formatted(2, "failed", reason, 125));
    String warning = "mosq: alpha.1: it left no r*\n";
    assertThat(cli.run("mosq submit --wait --out r* -- true"))
        .isEqualTo(new CliResult(0, "alpha.1\n", warning));
    assertThat(cli.run("mosq wait alpha.1")).isEqualTo(new CliResult(0, "alpha.1 done\n", warning));
    assertThat(cli.run("mosq wait alpha.2"))
        .isEqualTo(new CliResult(125, "alpha.2 failed: exit 125 (it left no r*)\n", ""));
  }

  @Test
  void takesStatusFromArrayWithoutReadingItsTasks() {
    node.on(
        "GET /jobs/beta.1/wait*",
        "{\"id\":\"beta.1\",\"state\":\"failed\",\"array\":\"1-99999\","
            + "\"tasks\":{\"failed\":99999},\"exit\":{\"code\":3}}");
    assertThat(cli.run("mosq wait beta.1").status()).isEqualTo(3);
    assertThat(node.requestLines()).hasSize(1);
  }
}
