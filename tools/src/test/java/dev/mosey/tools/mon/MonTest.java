package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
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

  private Typist typist() {
    return typist(items(MonSamples.three().jobs()));
  }

  private Typist typist(String jobs) {
    ClusterSnapshot three = MonSamples.three();
    node.on("GET /status", "{\"node\":\"alpha\"}");
    node.on("GET /nodes?limit=500", items(three.nodes()));
    node.on("GET /processes?limit=500", items(three.processes()));
    node.on("GET /jobs?state=waiting,held&scope=cluster&limit=500", jobs);
    node.on("GET /moves?limit=100", items(three.moves()));
    node.on("GET /history?limit=100", items(List.of()));
    node.on("GET /why", "{\"summary\":\"every slot is taken\"}");
    return new Typist(directory).at(node);
  }

  private static String items(List<JsonValue> all) {
    return new JsonValue.Members()
        .put("items", all)
        .put("notes", List.of("delta is away"))
        .toString();
  }

  @Test
  void onceAndByEitherNamePrintsOneScreen() {
    for (String name : List.of("mon", "mosmon")) {
      Seen seen = typist().with("COLUMNS", "100").types(name + " --once");
      assertThat(seen.status()).as(seen.err()).isZero();
      assertThat(seen.out())
          .startsWith(" Mosey  2 of 3 nodes up  2 running  1 frozen  3 waiting")
          .contains("\n delta is away\n", "\n  alpha up  ", "alpha.3.7", "13 ms")
          .doesNotContain("\033", "q quit");
    }
    assertThat(typist().types("mon --once -m").out()).contains("2.0G/8.0G");
  }

  @Test
  void timesInWhatNodesSayAreTheUsersAndThoseInNamesStay() {
    JsonValue job =
        MonSamples.json(
            """
            {'id':'alpha.4','state':'waiting','name':'of-2030-07-01T10:00:00Z','command':['later'],
            'reason':'begins at 2030-07-02T10:00:00Z'}\
            """);
    String jobs = items(List.of(job)).replace("delta is", "eta is since 2030-01-01T10:00:00Z");
    Typist typist = typist(jobs).with("TZ", "Europe/Berlin").with("COLUMNS", "150");
    assertThat(typist.types("mon --once").out())
        .contains("of-2030-07-01T10:00:00Z", "(begins at 2030-07-02T12:00:00)")
        .contains("delta is away; eta is since 2030-01-01T11:00:00 away\n");
    assertThat(typist.types("mon --json").out()).contains("begins at 2030-07-02T10:00:00Z");
  }

  @Test
  void jsonIsOneValueWithAllThatIsShown() {
    JsonValue value = JsonText.parse(typist().types("mon --json").out());
    assertThat(value.members().keySet())
        .containsExactly(
            "at", "node", "nodes", "processes", "jobs", "moves", "ended", "why", "notes");
    assertThat(value.get("nodes").items()).hasSize(3);
    assertThat(typist().types("mon -o quiet").out()).isEqualTo("alpha\nbeta\ngamma\n");
  }

  @Test
  void theLinkForABrowserHasTheToken() {
    assertThat(typist().types("mon --web").out()).isEqualTo(node.url() + "/#token=secret\n");
    assertThat(typist().types("mon --web --json").out())
        .isEqualTo("{\"url\":\"" + node.url() + "/#token=secret\"}\n");
  }

  @Test
  void whatIsNoTerminalOrADumbOneIsToldOfOnce() {
    Seen piped = typist().types("mon");
    assertThat(piped.status()).isEqualTo(1);
    assertThat(piped.err())
        .isEqualTo(
            """
            mon: the full-screen view needs a terminal on stdin and stdout
            hint: run 'mon --once' to print a single snapshot
            """);
    Seen dumb = typist().onTerminal().with("TERM", "dumb").types("mon");
    assertThat(dumb.status()).isEqualTo(1);
    assertThat(dumb.err())
        .isEqualTo(
            """
            mon: this terminal (TERM=dumb) does not support the full-screen view
            hint: run 'mon --once' to print a single snapshot
            """);
    assertThat(node.asked()).isEmpty();
  }

  @Test
  void withoutANodeOnceAndWebSayThatNoneWasReached() {
    for (String line : List.of("mon --once", "mon --json", "mon --web")) {
      Seen seen = new Typist(directory).with("MOSEY_NODE", "http://127.0.0.1:1").types(line);
      assertThat(seen.status()).as(line).isEqualTo(3);
    }
  }
}
