package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests three nodes on one machine through the command-line tools: load sharing, migration, node
 * loss and draining.
 */
class ThreeNodesIT {
  private static Installation mosey;
  private static Path counterScript;

  @BeforeAll
  static void install() throws IOException {
    mosey = new Installation();
    counterScript =
        Files.writeString(mosey.folder().resolve("counting.sh"), Installation.COUNTER_SCRIPT);
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  /** Restarts any nodes that the previous test killed, and waits until all three are members. */
  @BeforeEach
  void start() {
    mosey.run("mosixd", "start", "--local", "3", "--slots", "2").ok();
    mosey.await(
        "three nodes to accept guests",
        () -> {
          mosey.run("mosctl", "noblock", "alpha", "beta", "gamma");
          return mosey.json("mosctl", "status").path("items").toString();
        },
        nodes ->
            nodes.split("\"state\":\"up\"").length == 4
                && nodes.split("\"mode\":\"open\"").length == 4);
  }

  private Set<String> hostsOf(String id, int tasks) {
    Set<String> hosts = new TreeSet<>();
    for (int task = 1; task <= tasks; task++) {
      hosts.add(mosey.json("mosq", "show", id + "." + task).path("host").asText());
    }
    return hosts;
  }

  @Test
  void spreadsTasksAndServesResultsFromEveryNode() {
    assertThat(mosey.json("mosctl", "status").path("items")).hasSize(3);
    String script = "echo $MOSEY_HOST; " + Installation.hostBarrierScript(3);
    String id =
        mosey.run("mosq", "submit", "--array", "1-12", "--", "sh", "-c", script).ok().line();
    mosey.run("mosq", "wait", id).ok();
    assertThat(hostsOf(id, 12)).containsExactly("alpha", "beta", "gamma");
    for (JsonNode node : mosey.json("mosctl", "status").path("items")) {
      String url = node.path("http").asText();
      assertThat(mosey.json("mosq", "--node", url, "show", id).path("tasks").path("done").asInt())
          .as(url)
          .isEqualTo(12);
      assertThat(mosey.run("mosq", "--node", url, "logs", id + ".7").ok().line())
          .as(url)
          .isIn("alpha", "beta", "gamma");
    }
  }

  @Test
  void migrateWaitsForJustSubmittedJobToStart() {
    String script =
        "id=$(mosq submit --begin +1s --move restart -- sleep 300); migrate $id out; moved=$?;"
            + " mosq cancel $id; exit $moved";
    assertThat(mosey.run("sh", "-c", script).ok().out()).contains(" migrated from ");
  }

  @Test
  void manualMigrationPreservesOutput() throws IOException {
    String gate = mosey.folder().resolve("moved").toString();
    String[] submit = {
      "mosq", "submit", "--move", "checkpoint", "--", "sh", counterScript.toString(), "200", gate
    };
    String id = mosey.run(submit).ok().line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    for (String target : new String[] {"beta", "gamma", "alpha"}) {
      if (!mosey.json("mosq", "show", id).path("host").asText().equals(target)) {
        assertThat(mosey.run("migrate", id, target).ok().out()).contains(target).contains("ms");
      }
    }
    Files.createFile(Path.of(gate));
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo(Installation.counterOutput(200));
    assertThat(mosey.json("mosq", "show", id).path("moves").size()).isGreaterThanOrEqualTo(2);
    assertThat(mosey.run("mosq", "why", id).ok().out()).contains("beta");
  }

  @Test
  void listIsMarkedIncompleteWhenHomeIsUnreachable() {
    String node = mosey.url("beta");
    String id = mosey.run("mosq", "--node", node, "submit", "--hold", "--", "true").ok().line();
    assertThat(id).startsWith("beta.");
    mosey.kill9("beta");
    String alpha = mosey.url("alpha");
    JsonNode list =
        mosey.await(
            "beta to be reported as unreachable",
            () -> mosey.json("mosq", "--node", alpha, "list"),
            jobs -> jobs.path("incomplete").toString().contains("beta"));
    assertThat(list.path("items").toString()).doesNotContain(id);
    mosey.run("mosixd", "start", "--local", "3").ok();
    mosey.await(
        "beta's job records to be readable again",
        () -> mosey.run("mosq", "--node", alpha, "show", id).status(),
        status -> status == 0);
  }

  @Test
  void stagesFilesInAndOutAndNotifiesOnExit() throws IOException {
    Path data = Files.createDirectories(mosey.folder().resolve("staged/data"));
    Files.writeString(data.resolve("words"), "hello\n");
    Path submitDirectory = Files.createDirectories(mosey.folder().resolve("submitted-from"));
    Path notifyLog = mosey.folder().resolve("told");
    String script =
        "[ $(ls) = staged ] || exit 9; pwd >plots.txt; tr a-z A-Z <staged/data/words >out.txt;"
            + " while [ ! -e "
            + notifyLog
            + ".go ]; do sleep 0.1; done; echo $MOSEY_HOST";
    String[] submit = {
      "mosq",
      "--node",
      mosey.url("alpha"),
      "submit",
      "--on",
      "beta",
      "--cwd",
      submitDirectory.toString(),
      "--in",
      "staged",
      "--out",
      "*.txt",
      "--notify",
      "echo $MOSEY_ID $MOSEY_EXIT >>" + notifyLog,
      "--",
      "sh",
      "-c",
      script
    };
    String undeliveredId = mosey.run(submit).ok().line();
    mosey.await("the job to run", () -> mosey.state(undeliveredId), "running"::equals);
    Files.move(
        submitDirectory,
        mosey.folder().resolve("gone")); // along with any results already delivered
    Path gate = Files.createFile(Path.of(notifyLog + ".go"));
    CommandResult result = mosey.run("mosq", "wait", undeliveredId);
    assertThat(result.status()).isEqualTo(125);
    assertThat(result.out()).contains("mosq logs " + undeliveredId);
    mosey.run("mosq", "--node", mosey.url("gamma"), "logs", undeliveredId, "--to", "fetched").ok();
    assertThat(mosey.folder().resolve("fetched/out.txt")).hasContent("HELLO");
    assertThat(mosey.folder().resolve("fetched/" + undeliveredId + ".out")).hasContent("beta");

    Files.delete(gate);
    Files.createDirectory(submitDirectory);
    String id = mosey.run(submit).ok().line();
    mosey.await(
        "the completed result file",
        () -> read(submitDirectory.resolve("out.txt")),
        "HELLO\n"::equals);
    mosey.await("the job to keep running", () -> mosey.state(id), "running"::equals);
    Files.createFile(gate);
    mosey.run("mosq", "wait", id).ok();
    assertThat(submitDirectory.resolve("out.txt")).hasContent("HELLO");
    assertThat(submitDirectory.resolve("plots.txt"))
        .content()
        .doesNotContain(submitDirectory.toString());
    String expectedNotifications = undeliveredId + " 125\n" + id + " 0\n";
    mosey.await("both notifications", () -> read(notifyLog), expectedNotifications::equals);
  }

  private static String read(Path file) {
    try {
      return Files.exists(file) ? Files.readString(file) : "";
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void drainMigratesTasksWithoutLosingOutput() throws IOException {
    Path gate = mosey.folder().resolve("drained");
    String id =
        mosey
            .run(
                "mosq",
                "submit",
                "--on",
                "beta,gamma",
                "--move",
                "checkpoint",
                "--array",
                "1-2",
                "--",
                "sh",
                counterScript.toString(),
                "200",
                gate.toString())
            .ok()
            .line();
    mosey.await(
        "both tasks to run",
        () -> mosey.json("mosq", "show", id).path("tasks").path("running").asInt(),
        count -> count == 2);
    mosey.run("mosctl", "drain", "gamma").ok();
    assertThat(mosey.json("mosps").path("items").toString()).doesNotContain("\"host\":\"gamma\"");
    Files.createFile(gate);
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.run("mosq", "logs", id + ".1").ok().out())
        .isEqualTo(Installation.counterOutput(200));
    assertThat(mosey.run("mosq", "logs", id + ".2").ok().out())
        .isEqualTo(Installation.counterOutput(200));
  }

  @Test
  void clientFailsOverToNextNodeWithoutLosingOutput() {
    String urls = mosey.url("alpha") + "," + mosey.url("beta");
    CommandResult result =
        mosey.run(
            "sh",
            "-c",
            "(until [ -e full ]; do sleep 0.1; done; echo word) | MOSEY_NODE="
                + urls
                + " mosrun -r gamma sh -c 'for i in $(seq 100); do echo $i; [ $i != 20 ] || echo"
                + " >half; sleep 0.04; done; echo >full; read a; echo got $a; exit 9' & client=$!;"
                + " until [ -e half ]; do sleep 0.05; done; kill -9 "
                + mosey.daemon("alpha").pid()
                + "; wait $client");
    assertThat(result.status()).as(result.err()).isEqualTo(9);
    assertThat(result.out().lines().toList())
        .hasSize(101)
        .startsWith("1", "2", "3")
        .endsWith("99", "100", "got word");
  }

  @Test
  void tuneChangesReachEveryNode() {
    mosey.run("tune", "--set", "differential=0.7").ok();
    for (JsonNode node : mosey.json("mosctl", "status").path("items")) {
      String url = node.path("http").asText();
      mosey.await(
          "the tune at " + url,
          () -> mosey.json("tune", "--node", url).toString(),
          text -> text.contains("0.7"));
    }
    assertThat(mosey.run("tune", "--set", "differential=banana").status()).isEqualTo(2);
    assertThat(mosey.run("tune", "--set", "no-such-tune=1").err()).contains("no-such-tune");
  }

  @Test
  void measuresStoresAndShowsLinkCosts() {
    JsonNode measurement =
        mosey.json("tune", "measure", "--from", "beta", "gamma").path("items").path(0);
    assertThat(measurement.path("from").asText()).isEqualTo("beta");
    assertThat(measurement.path("to").asText()).isEqualTo("gamma");
    for (String field : List.of("round_trip_ms", "start_ms")) {
      assertThat(measurement.path(field).asDouble()).as(field).isBetween(0.01, 10_000.0);
    }
    for (String step : List.of("write", "carry", "read")) {
      assertThat(measurement.path(step + "_bytes_per_second").asDouble())
          .as(step)
          .isGreaterThan(1e5);
    }
    assertThat(mosey.json("tune", "costs").path("items").toString())
        .contains(measurement.path("measured_at").asText());
    assertThat(mosey.run("tune", "costs").ok().out()).containsPattern("beta +gamma +\\d");
    assertThat(mosey.run("prep_tune", "gamma").ok().out())
        .contains("gamma is ready to be measured");
    CommandResult result = mosey.run("tune", "measure", "delta");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).contains("no such node: delta");
    assertThat(mosey.run("tune", "measure", "--from", "beta", "beta").err())
        .contains("cannot measure a link from beta to itself");
  }
}
