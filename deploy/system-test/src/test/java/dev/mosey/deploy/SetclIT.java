package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Tests partner clusters on three single-slot nodes: alpha forms the cluster "main", and beta and
 * gamma form "bio".
 */
class SetclIT {
  private static final int STEPS = 300;
  private static Installation mosey;
  private static Path counterScript;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    counterScript =
        Files.writeString(mosey.folder().resolve("counting.sh"), Installation.COUNTER_SCRIPT);
    mosey.run("mosixd", "start", "--local", "3", "--slots", "1").ok();
    mosey.await(
        "three nodes to accept guests",
        () -> mosey.json("mosctl", "status").path("items").toString(),
        nodes -> nodes.split("\"mode\":\"open\"").length == 4);
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  @AfterEach
  void removePartnerClusters() {
    mosey.run("moskillall");
    runAgainst("beta", "setcl", "main", "-off");
    mosey.run("setcl", "bio", "-off");
    mosey.await(
        "only the main cluster to remain", () -> clusters("gamma"), List.of("main")::equals);
  }

  /** Runs a command against the given node. */
  private static CommandResult runAgainst(String node, String command, String... arguments) {
    List<String> commandLine = new ArrayList<>(List.of(command, "--node", mosey.url(node)));
    commandLine.addAll(List.of(arguments));
    return mosey.run(commandLine.toArray(String[]::new));
  }

  private static void assertRefused(String reason, String... command) {
    CommandResult result = mosey.run(command);
    assertThat(result.status()).as(result.out()).isEqualTo(1);
    assertThat(result.err()).contains(reason).doesNotContain("Exception");
  }

  private static List<String> clusters(String node) {
    return runAgainst(node, "setcl", "-o", "quiet").ok().out().lines().toList();
  }

  private static String host(String id) {
    return mosey.json("mosq", "show", id).path("host").asText();
  }

  /** Waits until every node lists exactly these clusters. */
  private static void awaitClusters(String... names) {
    for (String node : List.of("alpha", "beta", "gamma")) {
      mosey.await(node + " to list the clusters", () -> clusters(node), List.of(names)::equals);
    }
  }

  @Test
  void ownerJobPreemptsPartnerGuestsWithoutLosingProgress() throws IOException {
    assertRefused("must end in a number", "setcl", "bio", "--nodes", "beta..beta9,gamma");
    mosey.run("setcl", "bio", "--nodes", "beta,gamma", "--priority", "45").ok();
    awaitClusters("main", "bio");
    runAgainst("beta", "setcl", "main", "--priority", "60").ok();
    mosey.await(
        "bio's priority for main to propagate",
        () -> mosey.run("setcl", "-o", "json").out(),
        output -> output.contains("\"their_priority\":60"));

    Path gate = mosey.folder().resolve("until");
    Set<String> hosts = new TreeSet<>();
    List<String> guests = new ArrayList<>();
    for (String moveMode : List.of("live", "checkpoint", "live")) {
      String[] command = {"--", "sh", counterScript.toString(), "" + STEPS, gate.toString()};
      String id =
          runAgainst("alpha", "mosq", prependOptions(command, "submit", "--move", moveMode))
              .ok()
              .line();
      guests.add(id);
      mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
      hosts.add(host(id));
    }
    assertThat(hosts).containsExactly("alpha", "beta", "gamma");

    String blockingCommand = "until [ -e until ]; do sleep 0.05; done";
    String ownerJobId =
        runAgainst("beta", "mosq", "submit", "--", "sh", "-c", blockingCommand).ok().line();
    mosey.await("the owner's job to run", () -> mosey.state(ownerJobId), "running"::equals);
    assertThat(host(ownerJobId)).isIn("beta", "gamma");
    assertThat(guests.stream().map(mosey::state)).doesNotContain("done");
    mosey.await(
        "a guest to be frozen",
        () -> guests.stream().map(mosey::state).toList(),
        states -> states.contains("frozen"));

    Files.createFile(gate);
    for (String id : guests) {
      mosey.run("mosq", "wait", id).ok();
      assertThat(mosey.run("mosq", "logs", id).ok().out())
          .isEqualTo(Installation.counterOutput(STEPS));
    }
    assertThat(guests)
        .anySatisfy(id ->
            assertThat(mosey.json("mosq", "show", id).path("incarnation").asInt())
                .isGreaterThan(1));
  }

  private static String[] prependOptions(String[] command, String... options) {
    return Stream.of(options, command).flatMap(Stream::of).toArray(String[]::new);
  }

  @Test
  void jobsCrossClustersOnlyWhenBothSidesAllow() {
    mosey.run("setcl", "bio", "--nodes", "beta,gamma").ok();
    awaitClusters("main", "bio");
    runAgainst("gamma", "setcl", "main", "--no-come").ok();
    mosey.await(
        "alpha to learn that bio refuses its jobs",
        () -> runAgainst("alpha", "setcl", "-o", "json").out(),
        output -> output.contains("\"goes\":false"));
    String[] blockingCommand = {
      "--", "sh", "-c", "until [ -e refused ]; do sleep 0.05; done; sleep 0.5"
    };
    String id =
        runAgainst(
                "alpha",
                "mosq",
                prependOptions(blockingCommand, "submit", "-a", "1-3", "--move", "restart"))
            .ok()
            .line();
    mosey.await("the first task to run", () -> mosey.state(id + ".1"), "running"::equals);
    assertThat(mosey.run("mosq", "why", id + ".3", "beta").ok().out())
        .contains("cluster bio does not accept jobs from cluster main");
    assertRefused(
        "cluster bio does not accept jobs from cluster main", "migrate", id + ".1", "beta");
    mosey.run("touch", "refused").ok();
    mosey.run("mosq", "wait", id).ok();
    for (int task = 1; task <= 3; task++) {
      assertThat(host(id + "." + task)).isEqualTo("alpha");
    }
    // The opposite direction is still allowed.
    String barrierScript = Installation.hostBarrierScript(3);
    String bioJobId =
        runAgainst("beta", "mosq", "submit", "-a", "1-6", "--", "sh", "-c", barrierScript)
            .ok()
            .line();
    mosey.run("mosq", "wait", bioJobId).ok();
    Set<String> hosts = new TreeSet<>();
    for (int task = 1; task <= 6; task++) {
      hosts.add(host(bioJobId + "." + task));
    }
    assertThat(hosts).containsExactly("alpha", "beta", "gamma");
  }

  @Test
  void importedMosixPartnersReachAllNodesAndSurviveRestart() throws IOException {
    Path folder = Files.createDirectory(mosey.folder().resolve("partners"));
    Files.writeString(folder.resolve("bio"), "Biology\n45 1 1 0\nbeta 1 1 1 1\ngamma 1 1 1 1\n");
    Files.writeString(folder.resolve("chem"), "Chemistry\n50 1 0 0\nx1 20 1 1 1\n");
    mosey.run("bash", "-c", "setcl -f partners/bio -f partners/chem").ok();
    awaitClusters("main", "bio", "chem");
    mosey.run("mosixd", "restart", "gamma").ok();
    awaitClusters("main", "bio", "chem");
    JsonNode chem = mosey.json("setcl").path("items").path(2);
    assertThat(chem.path("nodes").asText()).isEqualTo("x1..x20");
    assertThat(chem.path("may_come").asBoolean()).isFalse();
    assertRefused(
        "gamma cannot be in two clusters: bio and", "setcl", "chem", "--nodes", "x1..x20,gamma");
    mosey.run("setcl", "chem", "-off").ok();
    awaitClusters("main", "bio");
  }
}
