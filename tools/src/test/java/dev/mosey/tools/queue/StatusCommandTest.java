package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.ToolTestBase;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class StatusCommandTest extends ToolTestBase {
  @Test
  void whyExplainsQueuesOfAllHomes() {
    String alpha = "{\"home\":\"alpha\",\"summary\":\"2 tasks wait at alpha: alpha.7 is next\"}";
    String beta = "{\"home\":\"beta\",\"summary\":\"1 task waits at beta: beta.4 is held\"}";
    node.on(
        "GET /why",
        "{\"summary\":\"both\",\"reason\":\"queued\",\"homes\":["
            + alpha
            + ","
            + beta
            + "],\"incomplete\":[\"gamma\"],\"figures\":{\"waiting\":3}}");
    assertThat(cli.run("mosq why -o wide").out())
        .isEqualTo(
            """
            2 tasks wait at alpha: alpha.7 is next
            1 task waits at beta: beta.4 is held
            gamma is unreachable
            figures: waiting 3
            """);
  }

  @Test
  void showsErrorOfFirstFailedArrayTask() {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[]}");
    node.on(
        "GET /history?mine=true&limit=20",
        "{\"items\":[{\"id\":\"alpha.18\",\"job\":\"alpha.18\",\"state\":\"failed\","
            + "\"command\":[\"sim\"],\"home\":\"alpha\",\"tasks\":{\"done\":97,\"failed\":3},"
            + "\"submitted\":\"2030-01-01T00:00:00Z\",\"ended\":\"2030-01-01T01:00:00Z\"},"
            + "{\"id\":\"alpha.17\",\"state\":\"done\",\"command\":[\"true\"]}]}");
    node.on(
        "GET /jobs/alpha.18/elements",
        "{\"items\":[{\"tasks\":\"1-6\",\"state\":\"done\"},{\"tasks\":\"7-9\","
            + "\"state\":\"failed\"}]}");
    node.on(
        "GET /jobs/alpha.18.7/output?stream=stderr&offset=0&limit=400",
        200,
        Map.of(),
        "no such file\n");
    assertThat(cli.run("mosq").out())
        .isEqualTo(
            """
            0 running, 0 waiting; 1 of the last 2 finished jobs succeeded
            alpha.18 failed, 3 of 100 (sim): alpha.18.7: no such file
            """);
    assertThat(cli.run("mosq --json").out())
        .contains("\"element\":\"alpha.18.7\",\"stderr\":\"no such file\"");
  }

  @Test
  void showsNoteOfFailedJob() {
    node.on("GET /jobs?*", "{\"items\":[]}");
    node.on(
        "GET /history?*",
        """
        {"items":[{"id":"alpha.3","state":"failed","command":["sim"],"note":"add --files /data"}]}
        """);
    node.on("GET /jobs/alpha.3/output?*", 200, Map.of(), "no such file\n");
    assertThat(cli.run("mosq status").out())
        .endsWith("(sim): no such file\n  note: add --files /data\n");
  }

  @Test
  void truncatesErrorOnTerminalButNotInPipe() {
    String error = "no such file: " + "x".repeat(100);
    for (int i = 0; i < 2; i++) {
      node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[]}");
      node.on(
          "GET /history?mine=true&limit=20",
          "{\"items\":[{\"id\":\"alpha.3\",\"state\":\"failed\",\"command\":[\"sim\"]}]}");
      node.on(
          "GET /jobs/alpha.3/output?stream=stderr&offset=0&limit=400", 200, Map.of(), error + "\n");
    }
    assertThat(cli.run("mosq").out()).endsWith(error + "\n");
    assertThat(cli.onTerminal().run("mosq").out().lines().toList().getLast())
        .hasSize(80)
        .endsWith("x~");
  }

  @Test
  void jobsOnAnUnreachableHostAreCountedAndListed() {
    node.on("GET /history?mine=true&limit=20", "{\"items\":[]}");
    node.on(
        "GET /jobs?mine=true&scope=cluster&limit=500",
        """
        {"items":[{"id":"alpha.3","state":"unknown","host":"gamma","command":["sim"]}]}
        """);
    assertThat(cli.run("mosq status").out())
        .startsWith("0 running, 0 waiting, 1 unknown\n")
        .containsPattern("alpha.3 +unknown +gamma");
  }

  @Test
  void printsHostCountInsteadOfNamesAboveFiveHosts() {
    node.on("GET /history?mine=true&limit=20", "{\"items\":[]}");
    for (int hostCount : List.of(5, 6)) {
      String items =
          IntStream.rangeClosed(1, hostCount)
              .mapToObj(index ->
                  "{\"id\":\"a." + index + "\",\"state\":\"running\",\"host\":\"h" + index + "\"}")
              .collect(Collectors.joining(","));
      node.on("GET /jobs?mine=true&scope=cluster&limit=500", "{\"items\":[" + items + "]}");
    }
    assertThat(cli.run("mosq").out()).startsWith("5 running on h1, h2, h3, h4, h5, 0 waiting\n");
    assertThat(cli.run("mosq").out()).startsWith("6 running on 6 nodes, 0 waiting\n");
  }

  @Test
  void countsFrozenJobsSeparately() {
    node.on("GET /history?mine=true&limit=20", "{\"items\":[]}");
    node.on(
        "GET /jobs?mine=true&scope=cluster&limit=500",
        "{\"items\":["
            + "{\"id\":\"alpha.1\",\"state\":\"frozen\",\"host\":\"beta\",\"name\":\"still\"},"
            + "{\"id\":\"alpha.2\",\"state\":\"frozen\",\"name\":\"packed\"},"
            + "{\"id\":\"alpha.3\",\"state\":\"running\",\"host\":\"alpha\",\"name\":\"sim\"}]}");
    assertThat(cli.run("mosq").out().replaceAll(" +", " "))
        .isEqualTo(
            """
            1 running on alpha, 0 waiting, 2 frozen
            PID STATE HOST TIME DONE LEFT WHAT
            alpha.1 frozen beta - - - still
            alpha.2 frozen - - - - packed
            alpha.3 running alpha - - - sim
            """);
    assertThat(cli.run("mosq --json").out()).contains("\"held\":0,\"frozen\":2,");
  }

  @Test
  void notesWhenCountsCoverOnlyFirstPage() {
    node.on("GET /history?mine=true&limit=20", "{\"items\":[]}");
    String pendingJobs =
        IntStream.rangeClosed(1, 500)
            .mapToObj(index -> "{\"id\":\"a." + index + "\",\"state\":\"waiting\"}")
            .collect(Collectors.joining(","));
    node.on(
        "GET /jobs?mine=true&scope=cluster&limit=500",
        "{\"items\":[" + pendingJobs + "],\"next\":\"a.500\"}");
    assertThat(cli.run("mosq").out())
        .isEqualTo("0 running, 500 waiting (counting the first 500 jobs; 'mosq ls' lists more)\n");
  }

  @Test
  void showsFailuresOfRunningArrayAndCountsStartingTasksSeparately() {
    node.on("GET /history?*", "{\"items\":[]}");
    node.on(
        "GET /jobs?*",
        """
        {"items":[{"id":"a.1","state":"running","command":["sh","-c","echo fine"],
        "run_seconds":15,"started":"2001-01-01T00:00:00Z",
        "tasks":{"failed":10,"running":9,"starting":64}}]}
        """);
    assertThat(cli.run("mosq").out())
        .startsWith("9 running, 0 waiting, 64 starting, 10 failed\n")
        .contains(" 15s ", "a.1 running, 10 of 83 failed (sh -c 'echo fine')");
    assertThat(cli.run("mosq ls").out()).contains("running:9,starting:64,failed:10");
  }

  @Test
  void whyPrintsLongSummaryClauseByClause() {
    String clause = "x".repeat(60);
    node.on(
        "GET /why",
        "{\"summary\":\"%1$s; %1$s (a; b)\",\"figures\":{\"ahead\":0}}".formatted(clause));
    assertThat(cli.run("mosq why").out().lines())
        .containsExactly(clause, "  " + clause + " (a; b)");
  }

  @Test
  void countsExitedTasksSeparately() {
    node.on("GET /history?*", "{\"items\":[]}");
    node.on(
        "GET /jobs?*",
        """
        {"items":[{"id":"a.1","state":"running","completing":64,"tasks":{"running":73}}]}
        """);
    assertThat(cli.run("mosq").out()).startsWith("9 running, 0 waiting, 64 completing\n");
  }
}
