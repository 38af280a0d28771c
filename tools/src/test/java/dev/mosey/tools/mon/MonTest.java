package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MonTest {
  @TempDir Path directory;
  private final FakeNode node = new FakeNode();

  @AfterEach
  void stop() {
    node.close();
  }

  private CliRunner cli() {
    return cli(items(MonSamples.threeNodes().jobs()));
  }

  private CliRunner cli(String jobs) {
    ClusterSnapshot snapshot = MonSamples.threeNodes();
    node.on("GET /status", "{\"node\":\"alpha\"}");
    node.on("GET /nodes?limit=500", items(snapshot.nodes()));
    node.on("GET /processes?limit=500", items(snapshot.tasks()));
    node.on("GET /jobs?state=waiting,held&scope=cluster&limit=500", jobs);
    node.on("GET /moves?limit=100", items(snapshot.migrations()));
    node.on("GET /history?limit=100", items(List.of()));
    node.on("GET /why", "{\"summary\":\"every slot is taken\"}");
    return new CliRunner(directory).withNode(node);
  }

  private static String items(List<JsonValue> items) {
    return new JsonValue.Members()
        .put("items", items)
        .put("notes", List.of("delta is away"))
        .toString();
  }

  @Test
  void oncePrintsOneScreenUnderEitherToolName() {
    for (String name : List.of("mon", "mosmon")) {
      CliResult result = cli().withEnv("COLUMNS", "100").run(name + " --once");
      assertThat(result.status()).as(result.err()).isZero();
      assertThat(result.out())
          .startsWith(" Mosey  2 of 3 nodes up  2 running  1 frozen  3 waiting")
          .contains("\n delta is away\n", "\n  alpha up  ", "alpha.3.7", "13 ms")
          .doesNotContain("\033", "q quit");
    }
    assertThat(cli().run("mon --once -m").out()).contains("2.0G/8.0G");
  }

  @Test
  void localizesTimesInMessagesButNotInNames() {
    JsonValue job =
        MonSamples.json(
            """
            {'id':'alpha.4','state':'waiting','name':'of-2030-07-01T10:00:00Z','command':['later'],
            'reason':'begins at 2030-07-02T10:00:00Z'}\
            """);
    String jobs = items(List.of(job)).replace("delta is", "eta is since 2030-01-01T10:00:00Z");
    CliRunner cli = cli(jobs).withEnv("TZ", "Europe/Berlin").withEnv("COLUMNS", "150");
    assertThat(cli.run("mon --once").out())
        .contains("of-2030-07-01T10:00:00Z", "(begins at 2030-07-02T12:00:00)")
        .contains("delta is away; eta is since 2030-01-01T11:00:00 away\n");
    assertThat(cli.run("mon --json").out()).contains("begins at 2030-07-02T10:00:00Z");
  }

  @Test
  void jsonContainsWholeSnapshot() {
    JsonValue value = JsonText.parse(cli().run("mon --json").out());
    assertThat(value.members().keySet())
        .containsExactly(
            "at", "node", "nodes", "processes", "jobs", "moves", "ended", "why", "notes");
    assertThat(value.get("nodes").items()).hasSize(3);
    assertThat(cli().run("mon -o quiet").out()).isEqualTo("alpha\nbeta\ngamma\n");
  }

  @Test
  void webLinkIncludesToken() {
    assertThat(cli().run("mon --web").out()).isEqualTo(node.url() + "/#token=secret\n");
    assertThat(cli().run("mon --web --json").out())
        .isEqualTo("{\"url\":\"" + node.url() + "/#token=secret\"}\n");
  }

  @Test
  void suggestsOnceWithoutCapableTerminal() {
    CliResult pipedResult = cli().run("mon");
    assertThat(pipedResult.status()).isEqualTo(1);
    assertThat(pipedResult.err())
        .isEqualTo(
            """
            mon: the full-screen view needs a terminal on stdin and stdout
            hint: run 'mon --once' to print a single snapshot
            """);
    CliResult dumbTerminalResult = cli().onTerminal().withEnv("TERM", "dumb").run("mon");
    assertThat(dumbTerminalResult.status()).isEqualTo(1);
    assertThat(dumbTerminalResult.err())
        .isEqualTo(
            """
            mon: this terminal (TERM=dumb) does not support the full-screen view
            hint: run 'mon --once' to print a single snapshot
            """);
    assertThat(node.requests()).isEmpty();
  }

  @Test
  void exitsWithThreeWhenNoNodeIsReachable() {
    for (String line : List.of("mon --once", "mon --json", "mon --web")) {
      CliResult result =
          new CliRunner(directory).withEnv("MOSEY_NODE", "http://127.0.0.1:1").run(line);
      assertThat(result.status()).as(line).isEqualTo(3);
    }
  }
}
