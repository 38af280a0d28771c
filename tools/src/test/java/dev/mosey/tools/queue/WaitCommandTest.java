package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.FakeNode;
import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.Typist.Seen;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WaitCommandTest extends ToolTestBase {
  private static final String ARRAY =
      "{\"id\":\"alpha.18\",\"state\":\"%s\",\"array\":\"1-4\",\"tasks\":{%s}}";

  @BeforeEach
  void prepareAnswers() {
    for (int seconds : new int[] {1, 30}) {
      String request = "GET /jobs/alpha.18/wait?timeout=" + seconds;
      node.on(request, ARRAY.formatted("running", "\"running\":3,\"done\":1"))
          .on(request, ARRAY.formatted("running", "\"running\":1,\"done\":3"))
          .on(request, ARRAY.formatted("done", "\"done\":4"));
    }
  }

  @Test
  void onATerminalABarIsDrawnOverItselfAndGoneAtTheEnd() {
    Seen seen = typist.onTerminal().types("mosq wait alpha.18");
    String first = "alpha.18 running [#####---------------] 1 of 4 finished, 3 running";
    String second = "alpha.18 running [###############-----] 3 of 4 finished, 1 running";
    String gone = "\r" + " ".repeat(second.length()) + "\r";
    assertThat(seen).isEqualTo(new Seen(0, "alpha.18 done\n", "\r" + first + "\r" + second + gone));
  }

  @Test
  void theBarFitsANarrowTerminal() {
    Seen seen = typist.onTerminal().with("COLUMNS", "30").types("mosq wait alpha.18");
    assertThat(seen.err().split("\r")).allSatisfy(part -> assertThat(part).hasSizeLessThan(30));
  }

  @Test
  void withoutATerminalAndForProgramsNothingIsDrawn() {
    assertThat(typist.types("mosq wait alpha.18").err()).isEmpty();
    try (FakeNode other = new FakeNode()) {
      other.on("GET /jobs/alpha.18/wait?timeout=1", ARRAY.formatted("running", "\"running\":4"));
      other.on("GET /jobs/alpha.18/wait?timeout=1", ARRAY.formatted("done", "\"done\":4"));
      assertThat(typist.at(other).onTerminal().types("mosq wait alpha.18 --json").err()).isEmpty();
    }
  }

  @Test
  void whoFollowsGivesUpAtTheSameTimeAsWhoWaits() {
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    String output = "GET /jobs/alpha.1/output?stream=";
    Map<String, String> running = Map.of("Mosey-State", "running");
    node.on(output + "stdout&offset=0&wait=1", 200, running, "");
    node.on(output + "stderr&offset=0", 200, running, "");
    Seen seen = typist.types("mosq submit --follow --timeout 0 -- sleep 30");
    assertThat(seen.status()).isEqualTo(124);
    assertThat(seen.err()).contains("timed out waiting for alpha.1");
  }

  @Test
  void whatWentWellWithoutItsFilesIsSaidOnceAndWhatFailedToo() {
    String why = "it left no r*";
    String job =
        """
        {"id":"alpha.%d","state":"%s","note":"%s","exit":{"code":%d,"why":"%3$s"}}\
        """;
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    node.on("GET /jobs/alpha.1/wait?timeout=30", job.formatted(1, "done", why, 0));
    node.on("GET /jobs/alpha.2/wait?timeout=30", job.formatted(2, "failed", why, 125));
    String said = "mosq: alpha.1: it left no r*\n";
    assertThat(typist.types("mosq submit --wait --out r* -- true"))
        .isEqualTo(new Seen(0, "alpha.1\n", said));
    assertThat(typist.types("mosq wait alpha.1")).isEqualTo(new Seen(0, "alpha.1 done\n", said));
    assertThat(typist.types("mosq wait alpha.2"))
        .isEqualTo(new Seen(125, "alpha.2 failed: exit 125 (it left no r*)\n", ""));
  }
}
