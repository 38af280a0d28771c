package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Checks that everyday events cost no work on separate machines. */
@Order(1) // Starts first because it mostly waits.
class RoutineEventsIT {
  private static TestMachines mosey;

  @BeforeAll
  static void start() {
    mosey = new TestMachines();
  }

  @AfterAll
  static void stop() {
    if (mosey != null) {
      mosey.close();
    }
  }

  private static String shell(String machine, String script) {
    return mosey.runOn(machine, "set -e; " + script).ok().line();
  }

  @Test
  void tasksSurviveStalledDaemon() {
    String submit =
        "mosq submit --on %s -- sh -c 'echo $$; echo run >>runs; until [ -e go ]; do sleep 0.5;"
            + " done; echo $$'";
    List<String> ids =
        List.of(
            shell("beta", submit.formatted("beta")),
            shell("beta", submit.formatted("gamma")),
            shell("alpha", submit.formatted("beta")));
    ids.forEach(id ->
        mosey.await("output", () -> mosey.run("mosq", "logs", id).out(), out -> !out.isEmpty()));

    mosey.signalDaemon("beta", "STOP");
    shell("alpha", "sleep 15");
    mosey.signalDaemon("beta", "CONT");
    mosey.awaitReady("beta");
    shell("alpha", "touch go");
    shell("beta", "touch go");

    for (String id : ids) {
      mosey.run("mosq", "wait", id).ok();
      assertThat(mosey.run("mosq", "logs", id).out()).matches("(\\d+\n)\\1");
    }
    assertThat(mosey.homeFile("alpha", "runs")).hasContent("run");
    assertThat(mosey.homeFile("beta", "runs")).hasContent("run\nrun");
  }

  @Test
  void jobThatFinishesDuringCheckpointRequestSucceeds() {
    String id =
        shell(
            "alpha",
            "mosq submit --move checkpoint --lock -A 2s -- sh -c 'trap : TERM; (trap \"\" TERM;"
                + " sleep 5); echo finished'");

    mosey.run("mosq", "wait", id).ok();

    assertThat(mosey.run("mosq", "logs", id).line()).isEqualTo("finished");
    assertThat(mosey.json("mosq", "show", id).path("incarnation").asInt()).isEqualTo(2);
    assertThat(mosey.json("mosq", "show", id).path("note").asText()).startsWith("restarted");
  }

  @Test
  void arrayCountsAllTasksThatRepeatedWork() {
    String submit =
        "mosq submit --wait -a 1-2 --move checkpoint --lock -A 2s -- sh -c 'trap : TERM; (trap \"\""
            + " TERM; sleep 5); true'";
    assertThat(mosey.runOn("alpha", submit).ok().err())
        .contains("restarted", "the first of 2 tasks");
  }
}
