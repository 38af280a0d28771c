package dev.mosey.tools.queue;

import static dev.mosey.tools.queue.QueueToolTest.PAGE;
import static dev.mosey.tools.queue.QueueToolTest.WAITS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.Typist.Seen;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the subcommand names that new users try first, and the first screen of help. */
class FamiliarNamesTest extends ToolTestBase {
  private static final int SCREEN_LINES = 24;

  @ParameterizedTest
  @CsvSource({
    "kill, cancel",
    "delete, cancel",
    "top, advance",
    "advance, advance",
    "bottom, retard",
    "retard, retard",
    "priority 10, priority",
    "cngpri 10, priority"
  })
  void eachNameSendsItsRequest(String typed, String action) {
    node.on("POST /jobs/alpha.17/" + action, WAITS);
    assertThat(typist.types("mosq " + typed + " alpha.17").status()).isZero();
    assertThat(node.lines()).containsExactly("POST /jobs/alpha.17/" + action);
  }

  @Test
  void lsListsPendingAndRunningJobs() {
    node.on("GET /jobs?scope=cluster&limit=500", PAGE);
    assertThat(typist.types("mosq ls -o quiet")).isEqualTo(new Seen(0, "alpha.18\nalpha.17\n", ""));
  }

  @Test
  void stateFiltersAcceptTheTermsOfHelpAndSlurm() {
    node.on("GET /jobs?state=waiting%2Cmoving&scope=cluster&ended=true&limit=500", PAGE);
    node.on("GET /history?sum=user&state=done%2Cfailed", "{\"items\":[]}");
    assertThat(typist.types("mosq ls --state PENDING,migrating -o quiet"))
        .isEqualTo(new Seen(0, "alpha.18\nalpha.17\n", ""));
    assertThat(typist.types("mosq history --sum user --state succeeded,COMPLETED,failed").status())
        .isZero();
  }

  @Test
  void statusPrintsTheSummaryOrTheDetailsOfAJob() {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", PAGE);
    node.on("GET /history?mine=true&limit=20", "{\"items\":[]}");
    node.on("GET /jobs/alpha.17", WAITS);
    assertThat(typist.types("mosq status").out())
        .contains("4 running")
        .isEqualTo(typist.types("mosq").out());
    assertThat(typist.types("mosq status alpha.17").out())
        .contains("gzip")
        .isEqualTo(typist.types("mosq show alpha.17").out());
  }

  @Test
  void killWithASignalCancelsNothingAndPointsToSignal() {
    for (String signal : List.of("9", "USR1")) {
      Seen seen = typist.types("mosq kill -" + signal + " alpha.17");
      assertThat(seen.status()).isEqualTo(2);
      assertThat(seen.err()).contains("mosq signal " + signal + " ID");
    }
    assertThat(node.asked()).isEmpty();
  }

  @Test
  void typosGetTheNearestVisibleName() {
    assertThat(typist.types("mosq stauts").err()).endsWith("did you mean mosq status?\n");
    assertThat(typist.types("mosq kil").err()).endsWith("did you mean mosq kill?\n");
    assertThat(typist.types("mosq restart").err()).doesNotContain("retard");
    assertThat(typist.types("mosq --help").out()).doesNotContain("retard", "cngpri");
  }

  @Test
  void abbreviatedOptionsGetTheFullName() {
    assertThat(typist.types("mosq submit --mem 1G true").err())
        .endsWith("did you mean --memory?\n");
    assertThat(typist.types("mosq submit --time 1h true").err())
        .endsWith("did you mean --time-limit or --timeout?\n");
  }

  @Test
  void helpWorksAsASubcommand() {
    assertThat(typist.types("mosq help")).isEqualTo(typist.types("mosq --help"));
    assertThat(typist.types("mosq help submit")).isEqualTo(typist.types("mosq submit --help"));
  }

  @Test
  void examplesAndCommonItemsFitOnTheFirstScreen() {
    assertThat(firstScreen("mosq --help"))
        .containsSubsequence("Examples:", "Common subcommands:", "history", "Control jobs:");
    assertThat(firstScreen("mosq submit --help"))
        .containsSubsequence("Examples:", "Common options:", "--follow", "Job arrays:");
  }

  private String firstScreen(String command) {
    List<String> lines = typist.types(command).out().lines().limit(SCREEN_LINES).toList();
    assertThat(lines).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
    return String.join("\n", lines);
  }
}
