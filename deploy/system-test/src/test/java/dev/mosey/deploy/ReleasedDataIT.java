package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.tools.service.LocalNodeSettings;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that data stored by a released version loads completely and that its jobs continue. The
 * {@code keep-data} script next to the archives creates one for each release that changed the
 * storage format.
 */
@Tag("core")
class ReleasedDataIT {
  private static final Path ARCHIVES = Path.of("deploy/system-test/src/test/resources/released");
  private static final String ADAPT_OPTIONS =
      """
      mv state/mosey/nodes*.json options
      sed "s/:17355,/:$MOSD_PORT,/; s/:7626,/:$MOSD_HTTP_PORT,/" options >"$0"
      """;

  @Test
  @Tag("long")
  void loadsDataOfFirstRelease() throws IOException {
    loadsJobsOutputAndSettingsAndRunsPendingJobs("7d0e033");
  }

  @ParameterizedTest
  @ValueSource(strings = {"2f1f9cf2", "d06fa9c3", "aaef8472"})
  void loadsJobsOutputAndSettingsAndRunsPendingJobs(String release) throws IOException {
    try (Installation mosey = new Installation()) {
      String archive = mosey.root().resolve(ARCHIVES).resolve(release + ".tar.gz").toString();
      mosey.run("tar", "-xzf", archive).ok();
      // The archive has the cluster key in the default location.
      mosey.environment().put("MOSEY_KEY_DIR", mosey.folder().resolve("config/mosey") + "");
      mosey.environment().put("XDG_STATE_HOME", mosey.folder().resolve("state") + "");
      // The saved options are named after the ID of the machine that made the archive, and their
      // default ports may be in use here.
      Path options = LocalNodeSettings.file(mosey.folder().resolve("state/mosey"));
      mosey.run("sh", "-ec", ADAPT_OPTIONS, options.toString()).ok();
      mosey.run("mosixd", "start").ok();

      assertThat(mosey.json("tune").path("items"))
          .filteredOn(tune -> tune.path("name").asText().equals("differential"))
          .extracting(tune -> tune.path("value").asText())
          .containsExactly("0.45");
      assertThat(mosey.json("mosctl", "status").at("/items/0/mode").asText()).isEqualTo("blocked");
      assertFinishedJobs(mosey);
      assertPendingJobs(mosey);

      mosey.run("mosctl", "noblock", "alpha").ok();
      mosey.run("migrate", "alpha.6", "continue").ok();
      mosey.run("mosq", "release", "alpha.7", "alpha.9", "alpha.10", "alpha.11").ok();
      mosey.run("mosq", "wait", "alpha.6-11").ok();
      assertThat(logs(mosey, "alpha.6").lines()).hasSize(20).startsWith("1").endsWith("20");
      assertThat(logs(mosey, "alpha.7")).isEqualTo("two  words\n");
      assertThat(logs(mosey, "alpha.8")).isEqualTo("after\n");
      assertThat(logs(mosey, "alpha.9.1") + logs(mosey, "alpha.9.2")).isEqualTo("a b\nü\n");
      assertThat(logs(mosey, "alpha.10")).isEqualTo("from a script\n");
      assertThat(logs(mosey, "alpha.11")).isEqualTo("once\n");
      assertThat(mosey.run("mosq", "submit", "--", "true").ok().line()).isEqualTo("alpha.12");
    }
  }

  private static String logs(Installation mosey, String id) {
    return mosey.run("mosq", "logs", id).ok().out();
  }

  private static void assertFinishedJobs(Installation mosey) {
    assertThat(mosey.state("alpha.1")).isEqualTo("done");
    assertThat(logs(mosey, "alpha.1")).contains("hello\n");
    assertThat(mosey.run("mosq", "logs", "--stderr", "alpha.1").ok().out()).isEqualTo("oops\n");
    JsonNode failedJob = mosey.json("mosq", "show", "alpha.2");
    assertThat(failedJob.path("state").asText()).isEqualTo("failed");
    assertThat(failedJob.at("/exit/code").asInt()).isEqualTo(7);
    assertThat(mosey.state("alpha.3.4")).isEqualTo("failed");
    assertThat(logs(mosey, "alpha.3.5")).isEqualTo("25\n");
    assertThat(mosey.state("alpha.4")).isEqualTo("done");
    assertThat(mosey.state("alpha.5")).isEqualTo("cancelled");
  }

  private static void assertPendingJobs(Installation mosey) {
    assertThat(mosey.state("alpha.6")).isEqualTo("frozen");
    JsonNode heldJob = mosey.json("mosq", "show", "alpha.7");
    assertThat(heldJob.path("state").asText()).isEqualTo("held");
    assertThat(heldJob.path("priority").asInt()).isEqualTo(20);
    assertThat(mosey.state("alpha.8")).isEqualTo("waiting");
    JsonNode atMostOnceJob = mosey.json("mosq", "show", "alpha.11");
    assertThat(atMostOnceJob.at("/resources/cores").asInt()).isEqualTo(2);
    assertThat(atMostOnceJob.path("name").asText()).isEqualTo("once");
  }
}
