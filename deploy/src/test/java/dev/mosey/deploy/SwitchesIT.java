package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.Said;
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
class SwitchesIT {
  /**
   * A script that runs until the file $1 exists. On SIGTERM it exits with 85, so that it can resume
   * on another node.
   */
  private static final String PATIENT =
      """
      trap 'exit 85' TERM
      until [ -e "$1" ]; do sleep 0.05; done
      echo done
      """;

  private static Installation mosey;
  private static Path patient;

  @BeforeAll
  static void install() throws IOException {
    mosey = new Installation();
    patient = Files.writeString(mosey.folder().resolve("patient.sh"), PATIENT);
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

  private static String submit(String node, String... more) {
    List<String> words = new ArrayList<>(List.of("mosq", "--node", mosey.url(node)));
    words.addAll(List.of("submit", "-o", "quiet"));
    words.addAll(List.of(more));
    return mosey.run(words.toArray(String[]::new)).ok().line();
  }

  private static String host(String id) {
    return mosey.json("mosq", "show", id).path("host").asText();
  }

  private static Set<String> hosts(String id, int tasks) {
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
  private static String patient(String home, String host, Path until) {
    String id =
        submit(home, "--lock", "--move", "checkpoint", "--", "sh", "" + patient, "" + until);
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    if (!host(id).equals(host)) {
      mosey.run("migrate", id, host).ok();
    }
    return id;
  }

  @Test
  void anIsolatedNodesGuestsLeaveItsOwnComeBackAndItRunsThemAlone() throws IOException {
    Path until = mosey.folder().resolve("isolated");
    String own = patient("beta", "alpha", until);
    String guest = patient("alpha", "beta", until);
    assertThat(mosey.run("mosctl", "isolate", "beta").ok().out())
        .contains("beta migrated 1 task to other nodes; brought back 1 of its own processes");
    assertThat(host(own)).isEqualTo("beta");
    assertThat(host(guest)).isIn("alpha", "gamma");
    mosey.await(
        "beta to be reported as isolated",
        () -> mosey.run("mosctl", "status").out(),
        table -> table.contains("isolated"));
    String[] short8 = {"-a", "1-8", "--", "sleep", "0.2"};
    assertThat(hosts(submit("beta", short8), 8)).containsExactly("beta");
    assertThat(hosts(submit("alpha", short8), 8)).containsExactly("alpha", "gamma");
    Said refused = mosey.run("migrate", own, "gamma");
    assertThat(refused.status()).isEqualTo(1);
    assertThat(refused.err()).contains("beta is isolated");

    mosey.run("mosctl", "rejoin", "beta").ok();
    mosey.await(
        "beta to have guests again",
        () -> hosts(submit("alpha", short8), 8),
        hosts -> hosts.contains("beta"));
    Files.writeString(until, "");
    for (String id : List.of(own, guest)) {
      mosey.run("mosq", "wait", id).ok();
      assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo("done\n");
    }
  }

  @Test
  void aNodeThatRetiresWaitsForTheJobsOfItsHomeAndGoes() throws IOException {
    Path until = mosey.folder().resolve("retired");
    String own = patient("gamma", "alpha", until);
    Said early = mosey.run("mosctl", "retire", "gamma", "--deadline", "1s");
    assertThat(early.status()).isEqualTo(1);
    assertThat(early.err()).contains("still on gamma: " + own);
    mosey.await(
        "gamma to be reported as draining",
        () -> mosey.json("mosctl", "status", "gamma").at("/items/0/mode").asText(),
        "draining"::equals);
    Files.writeString(until, "");
    mosey.run("mosctl", "retire", "gamma").ok();
    mosey.await(
        "gamma to be gone",
        () -> mosey.json("mosctl", "status", "gamma").at("/items/0/state").asText(),
        "away"::equals);
  }

  @Test
  void aNodeOnWhichEverythingFailsIsLeftOutWithTheReasonUntilItIsLetInByHand() {
    String fails =
        "sleep 0.2; [ $MOSEY_HOST != gamma ] || exit 1;"
            + " [ $MOSEY_TASK -le 30 ] || until [ -e left-out ]; do sleep 0.05; done";
    String id = submit("alpha", "-a", "1-60", "--", "sh", "-c", fails);
    String why =
        mosey
            .await(
                "alpha to exclude gamma",
                () -> mosey.json("mosctl", "--node", mosey.url("alpha"), "status", "gamma"),
                status -> !status.at("/items/0/left_out").asText("").isEmpty())
            .at("/items/0/left_out")
            .asText();
    mosey.run("touch", "left-out").ok();
    assertThat(why)
        .contains("tasks in a row failed immediately on this node", "exited with status 1");
    assertThat(mosey.run("mosq", "wait", id).status()).isEqualTo(1);
    long failed = mosey.json("mosq", "show", id).at("/tasks/failed").asLong();
    assertThat(failed)
        .as("a host that fails quickly must not consume the whole array")
        .isBetween(5L, 20L);
    String[] well = {"-a", "1-12", "--", "sleep", "0.2"};
    assertThat(hosts(submit("alpha", well), 12)).containsExactly("alpha", "beta");
    mosey.run("mosctl", "noblock", "gamma").ok();
    assertThat(hosts(submit("alpha", well), 12)).contains("gamma");
  }
}
