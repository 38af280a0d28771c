package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.keeper.ClassLocation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Performs a rolling upgrade under load from the previous release to this version, so messages,
 * journals and handover state must be compatible between the two. Files in the source tree pin
 * these formats: see {@code GoldenTest}, {@code BooksSerializerTest}, {@code
 * HandoverCompatibilityTest}, {@code FramesTest} and {@link ReleasedDataIT}.
 */
@Tag("long")
class UpgradeIT {
  /**
   * The commit of the last release, with which every change must stay compatible. Running commands
   * survive an upgrade only if both versions use the same keeper protocol.
   */
  private static final String PREVIOUS_RELEASE = "7d0e033";

  private static final List<String> NODES = List.of("alpha", "beta", "gamma");

  /** A script that prints its PID, waits until the file $0 exists, and prints its PID again. */
  private static final String PINNED_SCRIPT =
      "echo $$; until [ -e $0 ]; do sleep 0.1; done; echo $$";

  /**
   * A script that waits until the file $0 exists. On SIGTERM it exits with 85, so that it can
   * resume on another node.
   */
  private static final String MIGRATABLE_SCRIPT =
      "trap 'exit 85' TERM; until [ -e $0 ]; do sleep 0.1; done";

  private final Installation mosey = new Installation();
  private final Path versionLink = mosey.folder().resolve("version");
  private final Path stopFile = mosey.folder().resolve("until");
  private final Map<String, Long> daemonPids = new HashMap<>();
  private final Map<String, String> urls = new HashMap<>();

  @BeforeEach
  void startPreviousRelease() throws IOException {
    Path previousVersion = mosey.folder().resolve("before");
    Path currentVersion = mosey.root().resolve("deploy/target/mosey");
    String build = mosey.root().resolve("deploy/src/build/previous-version").toString();
    String library = ClassLocation.of(picocli.CommandLine.class).toString();
    mosey
        .run(
            Duration.ofMinutes(3),
            build,
            PREVIOUS_RELEASE,
            "" + currentVersion,
            "" + previousVersion,
            library)
        .ok();
    Files.createSymbolicLink(versionLink, previousVersion.resolve("mosey"));
    mosey.environment().put("MOSEY_MOSD", versionLink.resolve("bin/mosd").toString());
    mosey.run("mosixd", "start", "--local", "3", "--slots", "5").ok();
    NODES.forEach(node -> daemonPids.put(node, mosey.daemon(node).pid()));
    NODES.forEach(node -> urls.put(node, mosey.url(node)));
    NODES.forEach(node -> assertThat(daemonCommandLine(node)).contains(previousVersion.toString()));
    Files.delete(versionLink);
    Files.createSymbolicLink(versionLink, currentVersion);
  }

  @AfterEach
  void stop() {
    mosey.close();
  }

  /** Returns the current command line of the node's original daemon PID. */
  private String daemonCommandLine(String node) {
    try {
      return Files.readString(Path.of("/proc", "" + daemonPids.get(node), "cmdline"));
    } catch (IOException e) {
      throw new AssertionError(node + " does not run", e);
    }
  }

  private String submit(String home, String... arguments) {
    List<String> command =
        new ArrayList<>(List.of("mosq", "--node", urls.get(home), "submit", "--lease", "60s"));
    command.addAll(List.of(arguments));
    return mosey.run(command.toArray(String[]::new)).ok().line();
  }

  private void awaitAllNodesUp() {
    for (String node : NODES) {
      mosey.await(
          node + " to see three nodes",
          () -> mosey.run("mosctl", "--node", urls.get(node), "status", "-o", "json").out(),
          status -> status.split("\"state\":\"up\"", -1).length == 4);
    }
  }

  @Test
  @Timeout(value = 8, unit = TimeUnit.MINUTES)
  void rollingUpgradeNeitherLosesNorRestartsJobs() throws IOException {
    List<String> pinnedJobs = new ArrayList<>();
    List<String> heldJobs = new ArrayList<>();
    for (int i = 0; i < NODES.size(); i++) {
      String home = NODES.get(i);
      String host = NODES.get((i + 1) % NODES.size());
      pinnedJobs.add(submit(home, "--on", host, "--", "sh", "-c", PINNED_SCRIPT, "" + stopFile));
      pinnedJobs.add(submit(home, "--on", home, "--", "sh", "-c", PINNED_SCRIPT, "" + stopFile));
      heldJobs.add(submit(home, "--hold", "--array", "1-8", "--", "sh", "-c", "echo $MOSEY_TASK"));
    }
    String migratingId =
        submit(
            "alpha",
            "--move",
            "checkpoint",
            "--lock",
            "--",
            "sh",
            "-c",
            MIGRATABLE_SCRIPT,
            "" + stopFile);
    for (String id : pinnedJobs) {
      mosey.await(id + " to run", () -> mosey.state(id), "running"::equals);
    }
    mosey.await(migratingId + " to run", () -> mosey.state(migratingId), "running"::equals);

    for (String node : NODES) {
      mosey.run("mosctl", "restart", node).ok();
      mosey.await(
          node + " to run the current version",
          () -> daemonCommandLine(node),
          commandLine -> !commandLine.contains("before"));
      awaitAllNodesUp();
      assertJobsRunBetweenAllNodes();
      JsonNode before = mosey.json("mosq", "show", migratingId);
      String host = before.path("host").asText();
      String target = NODES.get((NODES.indexOf(host) + 1) % NODES.size());
      mosey.run("migrate", migratingId, target).ok();
      JsonNode after = mosey.json("mosq", "show", migratingId);
      assertThat(after.path("host").asText()).isEqualTo(target);
      assertThat(after.path("moves").size()).isEqualTo(before.path("moves").size() + 1);
      assertThat(after.path("restarts").asInt()).isZero();
    }

    Files.writeString(stopFile, "");
    for (String id : pinnedJobs) {
      mosey.run("mosq", "wait", id).ok();
      JsonNode job = mosey.json("mosq", "show", id);
      assertThat(job.path("incarnation").asInt()).as(id).isEqualTo(1);
      List<String> pids = mosey.run("mosq", "logs", id).ok().out().lines().toList();
      assertThat(pids).as(id).hasSize(2);
      assertThat(pids.getFirst()).as(id).isEqualTo(pids.getLast());
    }
    mosey.run("mosq", "wait", migratingId).ok();
    for (String id : heldJobs) {
      mosey.run("mosq", "release", id).ok();
      mosey.run("mosq", "wait", id).ok();
      for (int task = 1; task <= 8; task++) {
        assertThat(mosey.run("mosq", "logs", id + "." + task).ok().out()).isEqualTo(task + "\n");
      }
    }
  }

  /** Covers old homes with new hosts, and new homes with old hosts. */
  private void assertJobsRunBetweenAllNodes() {
    for (String home : NODES) {
      for (String host : NODES) {
        String submitOutput = submit(home, "--on", host, "--wait", "--", "echo", home, host);
        assertThat(
                mosey
                    .run("mosq", "logs", submitOutput.lines().findFirst().orElseThrow())
                    .ok()
                    .out())
            .isEqualTo(home + " " + host + "\n");
      }
    }
  }
}
