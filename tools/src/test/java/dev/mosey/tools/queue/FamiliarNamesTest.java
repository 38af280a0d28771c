package dev.mosey.tools.queue;

import static dev.mosey.tools.queue.QueueToolTest.JOBS_PAGE;
import static dev.mosey.tools.queue.QueueToolTest.PENDING_JOB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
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
  void aliasesSendExpectedRequest(String subcommand, String action) {
    node.on("POST /jobs/alpha.17/" + action, PENDING_JOB);
    assertThat(cli.run("mosq " + subcommand + " alpha.17").status()).isZero();
    assertThat(node.requestLines()).containsExactly("POST /jobs/alpha.17/" + action);
  }

  @Test
  void lsListsPendingAndRunningJobs() {
    node.on("GET /jobs?scope=cluster&limit=500", JOBS_PAGE);
    assertThat(cli.run("mosq ls -o quiet")).isEqualTo(new CliResult(0, "alpha.18\nalpha.17\n", ""));
  }

  @Test
  void stateFiltersAcceptTheTermsOfHelpAndSlurm() {
    node.on("GET /jobs?state=waiting%2Cmoving&scope=cluster&ended=true&limit=500", JOBS_PAGE);
    node.on("GET /history?sum=user&state=done%2Cfailed", "{\"items\":[]}");
    assertThat(cli.run("mosq ls --state PENDING,migrating -o quiet"))
        .isEqualTo(new CliResult(0, "alpha.18\nalpha.17\n", ""));
    assertThat(cli.run("mosq history --sum user --state succeeded,COMPLETED,failed").status())
        .isZero();
  }

  @Test
  void statusPrintsTheSummaryOrTheDetailsOfAJob() {
    node.on("GET /jobs?mine=true&scope=cluster&limit=500", JOBS_PAGE);
    node.on("GET /history?mine=true&limit=20", "{\"items\":[]}");
    node.on("GET /jobs/alpha.17", PENDING_JOB);
    assertThat(cli.run("mosq status").out()).contains("4 running").isEqualTo(cli.run("mosq").out());
    assertThat(cli.run("mosq status alpha.17").out())
        .contains("gzip")
        .isEqualTo(cli.run("mosq show alpha.17").out());
  }

  @Test
  void killWithSignalSuggestsSignalSubcommand() {
    for (String signal : List.of("9", "USR1")) {
      CliResult result = cli.run("mosq kill -" + signal + " alpha.17");
      assertThat(result.status()).isEqualTo(2);
      assertThat(result.err()).contains("mosq signal " + signal + " ID");
    }
    assertThat(node.requests()).isEmpty();
  }

  @Test
  void suggestsNearestVisibleNameForTypo() {
    assertThat(cli.run("mosq stauts").err()).endsWith("did you mean mosq status?\n");
    assertThat(cli.run("mosq kil").err()).endsWith("did you mean mosq kill?\n");
    assertThat(cli.run("mosq restart").err()).doesNotContain("retard");
    assertThat(cli.run("mosq --help").out()).doesNotContain("retard", "cngpri");
  }

  @Test
  void suggestsFullNameForAbbreviatedOption() {
    assertThat(cli.run("mosq submit --memo 1G true").err()).endsWith("did you mean --memory?\n");
    assertThat(cli.run("mosq submit --ea 1h true").err())
        .endsWith("did you mean --each-line or --each?\n");
  }

  @Test
  void helpWorksAsASubcommand() {
    assertThat(cli.run("mosq help")).isEqualTo(cli.run("mosq --help"));
    assertThat(cli.run("mosq help submit")).isEqualTo(cli.run("mosq submit --help"));
  }

  @Test
  void examplesAndCommonItemsFitOnTheFirstScreen() {
    assertThat(firstScreen("mosq --help"))
        .containsSubsequence("Examples:", "Common subcommands:", "history", "Control jobs:");
    assertThat(firstScreen("mosq submit --help"))
        .containsSubsequence("Examples:", "Common options:", "--follow", "Job arrays:");
  }

  private String firstScreen(String command) {
    List<String> lines = cli.run(command).out().lines().limit(SCREEN_LINES).toList();
    assertThat(lines).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
    return String.join("\n", lines);
  }
}
