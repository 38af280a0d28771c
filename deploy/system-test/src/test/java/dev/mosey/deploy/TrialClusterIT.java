package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Follows the quick start's three local nodes from their start until they are discarded. */
@Tag("core")
@Order(1)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class TrialClusterIT {
  private static final int TASKS = 6;
  private static final int COUNT = 110;

  private static Installation mosey;

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.environment().put("MOSD_RESOURCE", "gpu=2");
    mosey.run("mosixd", "start", "--local", "3", "--slots", "" + TASKS).ok();
    mosey.await(
        "three open nodes",
        () -> mosey.json("mosctl", "status").findValuesAsText("mode"),
        List.of("open", "open", "open")::equals);
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static String shell(String script) {
    return mosey.run("sh", "-ec", script).ok().line();
  }

  private static List<String> runningHosts() {
    return mosey
        .json("mosps")
        .path("items")
        .valueStream()
        .filter(task -> task.path("state").asText().equals("running"))
        .map(task -> task.path("host").asText())
        .toList();
  }

  @Test
  @Order(1)
  void nodesTogetherOfferMemoryAndGpusOnce() {
    double machineMb = mosey.json("mosctl", "status").at("/items/0/memory_total_mb").asDouble();
    JsonNode nodes =
        mosey.await(
            "all features", () -> mosey.json("features").path("items"), items -> items.size() == 3);
    assertThat(nodes)
        .extracting(node -> node.at("/resources/gpu").asInt())
        .containsExactly(2, 0, 0);
    assertThat(nodes)
        .extracting(node -> node.at("/resources/memory_mb").asDouble())
        .containsOnly(Math.floor(machineMb / 3));
    String sinfo = mosey.binDirectory().resolveSibling("share/slurm/bin/sinfo").toString();
    assertThat(mosey.run(sinfo, "-ho", "%m").ok().line())
        .isEqualTo(Long.toString((long) (machineMb / 3)));
    assertThat(shell("mosq submit --follow --need gpu=2 -m 50M printenv MOSEY_HOST"))
        .isEqualTo("alpha");
  }

  @Test
  @Order(2)
  void tasksMigrateToIdleNodesByThemselves() throws IOException {
    Files.writeString(mosey.folder().resolve("count"), Installation.COUNTER_SCRIPT);
    shell("mosctl block beta; mosctl block gamma");
    String id =
        shell(
            "mosq submit --move checkpoint --lease 1m -a 1-%d sh count %d spread"
                .formatted(TASKS, COUNT));
    assertThat(
            mosey.await("all tasks", TrialClusterIT::runningHosts, hosts -> hosts.size() == TASKS))
        .containsOnly("alpha");

    shell("mosctl noblock beta; mosctl noblock gamma");
    mosey.await(
        "a migration",
        TrialClusterIT::runningHosts,
        hosts -> hosts.contains("beta") || hosts.contains("gamma"));
    // A further migration could reach a task just as it exits, which would run it again.
    shell("mosctl stay alpha beta gamma");
    mosey.await("all tasks", TrialClusterIT::runningHosts, hosts -> hosts.size() == TASKS);
    shell("touch spread; mosq wait " + id);

    for (int task = 1; task <= TASKS; task++) {
      assertThat(mosey.run("mosq", "logs", id + "." + task).out())
          .isEqualTo(Installation.counterOutput(COUNT));
      assertThat(mosey.json("mosq", "show", id + "." + task).path("restarts").asInt()).isZero();
    }
  }

  @Test
  @Order(3)
  void taskOfLostHostRunsAgainElsewhere() {
    String id =
        shell(
            "mosq submit --move restart --lock --not alpha sh -c 'echo $MOSEY_HOST; until [ -e lost"
                + " ]; do sleep 0.1; done'");
    String host =
        mosey.await("output", () -> mosey.run("mosq", "logs", id).line(), line -> !line.isEmpty());
    mosey.await("the start to be recorded", () -> mosey.state(id), "running"::equals);

    mosey.kill9(host);
    shell("touch lost; mosq wait " + id);

    assertThat(shell("mosq logs " + id)).isEqualTo(host.equals("beta") ? "gamma" : "beta");
    assertThat(mosey.json("mosq", "show", id).path("restarts").asInt()).isOne();
  }

  @Test
  @Order(4)
  void nextStartAfterDiscardCreatesOneNodeWithWholeMachine() {
    assertThat(shell("mosixd discard -o quiet").lines()).containsExactly("alpha", "beta", "gamma");

    shell("mosixd start");

    assertThat(mosey.json("features").path("items"))
        .singleElement()
        .matches(node -> node.at("/resources/gpu").asInt() == 2)
        .matches(node -> !node.path("resources").has("memory_mb"));
    assertThat(mosey.run("mosixd", "discard").status()).as("a real node is kept").isOne();
    assertThat(shell("mosq submit true")).endsWith(".1");
  }

  @Test
  @Order(5)
  void startWarnsThatTrialNodesJoinAnExistingCluster() {
    String node = shell("mosctl status -o quiet");

    assertThat(mosey.run("mosixd", "start", "--local", "1").ok().err())
        .contains("join the cluster of your node " + node);
  }
}
