package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks that {@code mosixd restart} replaces daemons while their tasks keep running. */
class RestartIT {
  private static final String[] NODES = {"alpha", "beta", "gamma"};

  /** A script that prints a counter and its PID every 100 ms until the file $0 exists. */
  private static final String COUNTER_SCRIPT =
      "i=0; until [ -e $0 ]; do i=$((i+1)); echo $i of $$; sleep 0.1; done; echo $i in all; exit 7";

  private static Installation mosey;

  /** A symbolic link to the installed version. */
  private static Path versionLink;

  private final Path stopFile = mosey.folder().resolve("until-" + UUID.randomUUID());

  @BeforeAll
  static void install() throws IOException {
    mosey = new Installation();
    versionLink = Files.createSymbolicLink(mosey.folder().resolve("version"), distribution());
    mosey.environment().put("MOSEY_MOSD", versionLink.resolve("bin/mosd").toString());
    mosey.run("mosixd", "start", "--local", "3").ok();
  }

  private static Path distribution() {
    return mosey.binDirectory().getParent();
  }

  /** Simulates an upgrade: copies the programs to a new directory and points the link there. */
  private static Path installNextVersion() throws IOException {
    Path nextVersion = Files.createDirectory(mosey.folder().resolve("next"));
    mosey.run("cp", "-a", mosey.binDirectory().toString(), nextVersion.toString()).ok();
    Files.createSymbolicLink(nextVersion.resolve("lib"), distribution().resolve("lib"));
    Files.delete(versionLink);
    return Files.createSymbolicLink(versionLink, nextVersion).toRealPath();
  }

  /** A daemon can check the configuration before a restart only if the version stays the same. */
  @AfterEach
  void restoreVersionLink() throws IOException {
    Files.delete(versionLink);
    Files.createSymbolicLink(versionLink, distribution());
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static void awaitAllNodesUp() {
    mosey.await(
        "all three nodes to be up",
        () -> mosey.json("mosctl", "status").path("items"),
        nodes -> {
          int upCount = 0;
          for (JsonNode node : nodes) {
            upCount += node.path("state").asText().equals("up") ? 1 : 0;
          }
          return upCount == NODES.length;
        });
  }

  private String submitOn(String node, String... options) {
    List<String> command = new ArrayList<>(List.of("mosq", "submit", "--on", node));
    command.addAll(List.of(options));
    command.addAll(List.of("--", "sh", "-c", COUNTER_SCRIPT, stopFile.toString()));
    String id = mosey.run(command.toArray(String[]::new)).ok().line();
    mosey.await(id + " to run", () -> mosey.state(id), "running"::equals);
    return id;
  }

  /**
   * Starts an attached program whose stdin stays open and whose streams are relayed through the
   * nodes. Returns its output file.
   */
  private Path startAttached(String node) {
    Path out = mosey.folder().resolve("attached-" + node);
    String program =
        "read a; i=0; until [ -e $0 ]; do i=$((i+1)); echo $i; sleep 0.1; done; read b;"
            + " echo $a $b; exit 9";
    String input = "(echo first; until [ -e " + stopFile + " ]; do sleep 0.1; done; echo last)";
    String run = " | mosrun --detach -r " + node + " sh -c '" + program + "' " + stopFile;
    mosey
        .run("sh", "-c", "{ " + input + run + "; echo $?; } >" + out + " 2>" + out + ".err &")
        .ok();
    mosey.await(
        node + " to run the attached program",
        () -> out.toFile().length() > 0,
        Boolean::booleanValue);
    return out;
  }

  private static String expectedOutput(long pid, long count) {
    StringBuilder lines = new StringBuilder();
    for (int i = 1; i <= count; i++) {
      lines.append(i).append(" of ").append(pid).append('\n');
    }
    return lines.append(count).append(" in all\n").toString();
  }

  @Test
  void restartsAllNodesWithoutInterruptingTasks() throws IOException {
    awaitAllNodesUp();
    Map<String, String> hostsByJob = new LinkedHashMap<>();
    for (String node : NODES) {
      hostsByJob.put(submitOn(node), node);
      // Use a long lease, because a restart is slow on a busy machine and this test does not
      // measure speed.
      hostsByJob.put(submitOn(node, "--move", "restart", "--lock", "--lease", "60s"), node);
    }
    List<Path> attachedOutputs = List.of(startAttached("alpha"), startAttached("beta"));
    Map<String, Long> daemonPids = new LinkedHashMap<>();
    for (String node : NODES) {
      daemonPids.put(node, mosey.daemon(node).pid());
    }
    mosey.run("mosixd", "restart").ok();
    awaitAllNodesUp();
    for (String node : NODES) {
      assertThat(mosey.daemon(node).pid()).as(node).isEqualTo(daemonPids.get(node));
    }
    String nextVersion = installNextVersion().toString();
    assertThat(mosey.run("mosctl", "restart", "beta").ok().out()).contains("keep running");
    Path cmdline = Path.of("/proc", daemonPids.get("beta").toString(), "cmdline");
    mosey.await(
        "beta to run the new version",
        () -> readLines(cmdline).toString(),
        command -> command.contains("-Dmosey.home=" + nextVersion + "\0"));
    String laterId = mosey.run("mosq", "submit", "--", "true").ok().line();
    Files.createFile(stopFile);
    hostsByJob.forEach((id, node) -> {
      assertThat(mosey.run("mosq", "wait", id).status()).as(id).isEqualTo(7);
      JsonNode job = mosey.json("mosq", "show", id);
      assertThat(job.path("incarnation").asInt()).as(id).isEqualTo(1);
      assertThat(job.path("restarts").asInt()).as(id).isZero();
      assertThat(job.path("host").asText()).as(id).isEqualTo(node);
      String out = mosey.run("mosq", "logs", id).ok().out();
      long pid = Long.parseLong(out.lines().findFirst().orElseThrow().split(" ")[2]);
      assertThat(out).as(id).isEqualTo(expectedOutput(pid, out.lines().count() - 1));
    });
    mosey.run("mosq", "wait", laterId).ok();
    for (Path outputFile : attachedOutputs) {
      List<String> lines =
          mosey.await(
              outputFile + " to end",
              () -> readLines(outputFile),
              current -> current.getLast().equals("9"));
      assertThat(lines).endsWith("first last", "9");
      for (int i = 0; i < lines.size() - 2; i++) {
        assertThat(lines.get(i)).isEqualTo(Integer.toString(i + 1));
      }
    }
  }

  private static List<String> readLines(Path file) {
    try {
      return Files.readAllLines(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void invalidConfigurationLeavesNodesRunning() throws IOException {
    awaitAllNodesUp();
    Path file = Path.of(mosey.environment().get("MOSEY_KEY_DIR"), "mosd.conf");
    Files.writeString(file, "mosd.slots = many\n");
    try {
      Installation.CommandResult result = mosey.run("mosixd", "restart");
      assertThat(result.status()).isEqualTo(1);
      assertThat(result.err()).contains("not restarting alpha").contains("mosd.slots");
      assertThat(mosey.run("mosixd", "status").status()).as("all nodes are running").isZero();
    } finally {
      Files.delete(file);
    }
  }

  @Test
  void recordsCancellationAndExitDuringRestart() {
    awaitAllNodesUp();
    String cancelledId = submitOn("gamma");
    String script = "until [ -e restarts ]; do sleep 0.1; done; sleep 1; exit 5";
    String shortJobId =
        mosey.run("mosq", "submit", "--on", "gamma", "--", "sh", "-c", script).line();
    mosey.await(shortJobId + " to run", () -> mosey.state(shortJobId), "running"::equals);
    mosey.run("sh", "-c", "touch restarts; mosctl restart gamma").ok();
    mosey.run("mosq", "cancel", cancelledId).ok();
    assertThat(mosey.run("mosq", "wait", shortJobId).status()).isEqualTo(5);
    mosey.run("mosq", "wait", cancelledId);
    assertThat(mosey.state(cancelledId)).isEqualTo("cancelled");
    awaitAllNodesUp();
  }
}
