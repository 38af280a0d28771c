package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests taking a node out of service temporarily or permanently: isolation, retirement and
 * automatic exclusion.
 */
class NodeIsolationIT {
  /**
   * A script that runs until the file $1 exists. On SIGTERM it exits with 85, so that it can resume
   * on another node.
   */
  private static final String WAIT_SCRIPT =
      """
      trap 'exit 85' TERM
      until [ -e "$1" ]; do sleep 0.05; done
      echo done
      """;

  private static Installation mosey;
  private static Path waitScript;

  @BeforeAll
  static void install() throws IOException {
    mosey = new Installation();
    waitScript = Files.writeString(mosey.folder().resolve("patient.sh"), WAIT_SCRIPT);
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  @BeforeEach
  void start() {
    mosey.run("mosixd", "start", "--local", "3", "--slots", "2").ok();
    mosey.await(
        "three nodes to accept guests",
        () -> {
          mosey.run("mosctl", "noblock", "alpha", "beta", "gamma");
          return mosey.json("mosctl", "status").path("items").toString();
        },
        nodes -> nodes.split("\"mode\":\"open\"").length == 4);
  }

  private static String submit(String node, String... arguments) {
    List<String> command = new ArrayList<>(List.of("mosq", "--node", mosey.url(node)));
    command.addAll(List.of("submit", "-o", "quiet"));
    command.addAll(List.of(arguments));
    return mosey.run(command.toArray(String[]::new)).ok().line();
  }

  private static String host(String id) {
    return mosey.json("mosq", "show", id).path("host").asText();
  }

  private static Set<String> awaitHosts(String id, int tasks) {
    mosey.run("mosq", "wait", id).ok();
    Set<String> hosts = new TreeSet<>();
    for (int task = 1; task <= tasks; task++) {
      hosts.add(host(id + "." + task));
    }
    return hosts;
  }

  /**
   * Submits the waiting script to {@code home}, and migrates the job to {@code host} if it started
   * elsewhere.
   */
  private static String startWaitingJob(String home, String host, Path gate) {
    String id =
        submit(home, "--lock", "--move", "checkpoint", "--", "sh", "" + waitScript, "" + gate);
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    if (!host(id).equals(host)) {
      mosey.run("migrate", id, host).ok();
    }
    return id;
  }

  @Test
  void isolatedNodeExpelsGuestsAndRunsOnlyOwnJobs() throws IOException {
    Path gate = mosey.folder().resolve("isolated");
    String homeJobId = startWaitingJob("beta", "alpha", gate);
    String guestId = startWaitingJob("alpha", "beta", gate);
    assertThat(mosey.run("mosctl", "isolate", "beta").ok().out())
        .contains("beta migrated 1 task to other nodes; brought back 1 of its own processes");
    assertThat(host(homeJobId)).isEqualTo("beta");
    assertThat(host(guestId)).isIn("alpha", "gamma");
    mosey.await(
        "beta to be reported as isolated",
        () -> mosey.run("mosctl", "status").out(),
        table -> table.contains("isolated"));
    String[] shortArray = {"-a", "1-8", "--", "sleep", "0.2"};
    assertThat(awaitHosts(submit("beta", shortArray), 8)).containsExactly("beta");
    assertThat(awaitHosts(submit("alpha", shortArray), 8)).containsExactly("alpha", "gamma");
    CommandResult result = mosey.run("migrate", homeJobId, "gamma");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).contains("beta is isolated");

    mosey.run("mosctl", "rejoin", "beta").ok();
    mosey.await(
        "beta to have guests again",
        () -> awaitHosts(submit("alpha", shortArray), 8),
        hosts -> hosts.contains("beta"));
    Files.writeString(gate, "");
    for (String id : List.of(homeJobId, guestId)) {
      mosey.run("mosq", "wait", id).ok();
      assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo("done\n");
    }
  }

  @Test
  void retiringNodeWaitsForOwnJobsThenLeaves() throws IOException {
    Path gate = mosey.folder().resolve("retired");
    String homeJobId = startWaitingJob("gamma", "alpha", gate);
    CommandResult result = mosey.run("mosctl", "retire", "gamma", "--deadline", "1s");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).contains("still on gamma: " + homeJobId);
    mosey.await(
        "gamma to be reported as draining",
        () -> mosey.json("mosctl", "status", "gamma").at("/items/0/mode").asText(),
        "draining"::equals);
    Files.writeString(gate, "");
    mosey.run("mosctl", "retire", "gamma").ok();
    mosey.await(
        "gamma to be gone",
        () -> mosey.json("mosctl", "status", "gamma").at("/items/0/state").asText(),
        "away"::equals);
    mosey.await(
        "gamma's daemon to exit",
        () -> mosey.run("mosixd", "status", "--json").out(),
        status -> status.contains("\"down\""));
  }

  @Test
  void failingNodeIsExcludedWithReasonUntilUnblocked() {
    String failsOnGamma =
        "sleep 0.2; [ $MOSEY_HOST != gamma ] || exit 1;"
            + " [ $MOSEY_TASK -le 30 ] || until [ -e left-out ]; do sleep 0.05; done";
    String id = submit("alpha", "-a", "1-60", "--", "sh", "-c", failsOnGamma);
    String reason =
        mosey
            .await(
                "alpha to exclude gamma",
                () -> mosey.json("mosctl", "--node", mosey.url("alpha"), "status", "gamma"),
                status -> !status.at("/items/0/left_out").asText("").isEmpty())
            .at("/items/0/left_out")
            .asText();
    mosey.run("touch", "left-out").ok();
    assertThat(reason)
        .contains("tasks in a row failed immediately on this node", "exited with status 1");
    assertThat(mosey.run("mosq", "wait", id).status()).isEqualTo(1);
    long failedCount = mosey.json("mosq", "show", id).at("/tasks/failed").asLong();
    assertThat(failedCount)
        .as("a host that fails quickly must not consume the whole array")
        .isBetween(5L, 20L);
    String[] succeedingArray = {"-a", "1-12", "--", "sleep", "0.2"};
    assertThat(awaitHosts(submit("alpha", succeedingArray), 12)).containsExactly("alpha", "beta");
    mosey.run("mosctl", "noblock", "gamma").ok();
    assertThat(awaitHosts(submit("alpha", succeedingArray), 12)).contains("gamma");
  }
}
