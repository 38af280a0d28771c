package dev.mosey.tools.queue;

import static dev.mosey.tools.queue.QueueToolTest.PAGE;
import static dev.mosey.tools.queue.QueueToolTest.RUNS;
import static dev.mosey.tools.queue.QueueToolTest.WAITS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.Typist.Seen;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/** Tests {@code mosq list} and the related listing subcommands. */
class ListToolTest extends ToolTestBase {
  @Test
  void listsWhatWaitsWithPidFirstAndPriorityFifth() {
    node.on("GET /jobs?state=waiting%2Cheld%2Cfrozen&scope=cluster&limit=500", PAGE);
    assertThat(typist.types("mosq list"))
        .isEqualTo(
            new Seen(
                0,
                """
                PID       USER   MEM   TASKS  PRI  FROM   STATE                 COMMAND
                alpha.18  ann      -  36/100  RUN  alpha  waiting:60,running:4  sim
                alpha.17  ann   2.0G       1   50  alpha  waiting               gzip -9 big.tar
                """,
                ""));
    assertThat(node.asked().getFirst().headers()).containsEntry("Authorization", "Bearer secret");
  }

  @Test
  void printsOneJsonValueAndWhatIsMissingInIt() {
    String incomplete =
        "{\"items\":[" + WAITS + "],\"incomplete\":[\"beta\"],\"notes\":[\"beta is away\"]}";
    node.on("GET /jobs?scope=local&limit=500", incomplete);
    assertThat(typist.types("mosq locallistall --json"))
        .isEqualTo(new Seen(0, incomplete + "\n", ""));
    assertThat(typist.types("mosq locallistall -o quiet"))
        .isEqualTo(new Seen(0, "alpha.17\n", "mosq: beta is away\n"));
  }

  @Test
  void listsWhatWasNamedThoughTheHomeOfOneIsAway() {
    node.on(
        "GET /jobs?ids=alpha.17%2Cbeta.2&limit=500",
        "{\"items\":["
            + WAITS
            + "],\"incomplete\":[\"beta\"],"
            + "\"notes\":[\"beta is away since 2030-01-01T00:00:00Z\"]}");
    typist.with("TZ", "Asia/Tokyo");
    assertThat(typist.types("mosq list alpha.17 beta.2 -o quiet"))
        .isEqualTo(new Seen(0, "alpha.17\n", "mosq: beta is away since 2030-01-01T09:00:00\n"));
  }

  @Test
  void putsThePartsOfALongListTogether() {
    node.on("GET /jobs?scope=cluster&limit=500", "{\"items\":[" + WAITS + "],\"next\":\"a/17\"}");
    node.on("GET /jobs?scope=cluster&limit=10000&after=a%2F17", "{\"items\":[" + RUNS + "]}");
    assertThat(typist.types("mosq listall -o quiet").out()).isEqualTo("alpha.17\nalpha.18\n");
  }

  private static String page(int rows) {
    return "{\"items\":["
        + String.join(",", Collections.nCopies(rows, WAITS))
        + "],\"next\":\"n\"}";
  }

  /** The page limit shrinks when rows are large. */
  @Test
  void readsAboutAsManyBytesInEachPart() {
    String row = WAITS.replace("\"command\":[", "\"command\":[\"" + "b".repeat(1 << 20) + "\",");
    node.on("GET /jobs?scope=cluster&limit=500", "{\"items\":[" + row + "],\"next\":\"n\"}");
    node.on("GET /jobs?scope=cluster&limit=3&after=n", "{\"items\":[" + RUNS + "]}");
    assertThat(typist.types("mosq listall -o quiet").out()).isEqualTo("alpha.17\nalpha.18\n");
  }

  /** An unbounded list would exhaust the tool's heap. */
  @Test
  void aListWithoutEndIsCutAndSaysSo() {
    node.on("GET /jobs?scope=cluster&limit=500", page(500));
    node.on("GET /jobs?scope=cluster&limit=9500&after=n", page(9_500));
    Seen seen = typist.types("mosq listall");
    assertThat(seen.out().lines()).hasSize(10_001);
    assertThat(seen.err()).contains("showing the first 10000 rows; use --limit N for more");
  }

  @Test
  void listsTheJobsOfOneNameHoweverManyOthersComeBefore() {
    String nightly = WAITS.replace("{\"id\"", "{\"name\":\"nightly\",\"id\"");
    String later = nightly.replace("alpha.17", "alpha.19");
    node.on(
        "GET /jobs?scope=cluster&limit=500",
        "{\"items\":[" + RUNS + "," + nightly + "," + later + "]}");
    assertThat(typist.types("mosq listall -j nightly -o quiet").out())
        .isEqualTo("alpha.17\nalpha.19\n");
    assertThat(typist.types("mosq listall -j nightly --limit 1 -o quiet").out())
        .isEqualTo("alpha.17\n");
  }

  @Test
  void cutsTheCommandToTheWidthOfTheTerminal() {
    node.on("GET /jobs?scope=cluster&limit=500", PAGE.replace("big.tar", "b".repeat(200)));
    String table =
        typist.onTerminal().with("NO_COLOR", "1").with("COLUMNS", "70").types("mosq listall").out();
    assertThat(table.lines()).allSatisfy(line -> assertThat(line.length()).isLessThanOrEqualTo(70));
    assertThat(table).contains("gzip -9 bbb").endsWith("~\n");
  }

  @Test
  void inAPipeEachJobIsOneWholeLine() {
    String named = PAGE.replace("big.tar", "b".repeat(200)).replace("ann", "a".repeat(90));
    node.on("GET /jobs?scope=cluster&limit=500", named);
    assertThat(typist.with("COLUMNS", "70").types("mosq listall").out().lines())
        .satisfiesExactly(
            head -> assertThat(head).startsWith("PID ").endsWith(" COMMAND"),
            first -> assertThat(first).startsWith("alpha.18 ").endsWith(" sim"),
            second -> assertThat(second).startsWith("alpha.17 ").endsWith("b".repeat(200)));
  }

  @Test
  void coloursOnATerminalUnlessAskedNotTo() {
    node.on("GET /jobs?scope=cluster&limit=500", PAGE);
    assertThat(typist.types("mosq listall").out()).doesNotContain("\033[");
    assertThat(typist.onTerminal().types("mosq listall").out()).contains("\033[32mRUN\033[0m");
    assertThat(typist.with("NO_COLOR", "1").types("mosq listall").out()).doesNotContain("\033[");
  }
}
