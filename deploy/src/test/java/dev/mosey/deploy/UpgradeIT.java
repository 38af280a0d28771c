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
import java.util.Locale;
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
 * these formats: see {@code GoldenTest}, {@code BooksSerializerTest}, {@code LeftToTheNextTest},
 * {@code FramesTest} and {@link ReleasedDataIT}.
 */
@Tag("long")
class UpgradeIT {
  /**
   * The commit of the last release, with which every change must stay compatible. Running commands
   * survive an upgrade only if both versions use the same keeper protocol.
   */
  private static final String BEFORE = "7d0e033";

  private static final List<String> NODES = List.of("alpha", "beta", "gamma");

  /** A script that prints its PID, waits until the file $0 exists, and prints its PID again. */
  private static final String STAYS = "echo $$; until [ -e $0 ]; do sleep 0.1; done; echo $$";

  /**
   * A script that waits until the file $0 exists. On SIGTERM it exits with 85, so that it can
   * resume on another node.
   */
  private static final String LEAVES = "trap 'exit 85' TERM; until [ -e $0 ]; do sleep 0.1; done";

  private final Installation mosey = new Installation();
  private final Path version = mosey.folder().resolve("version");
  private final Path until = mosey.folder().resolve("until");
  private final Map<String, Long> daemons = new HashMap<>();
  private final Map<String, String> urls = new HashMap<>();

  @BeforeEach
  void startTheVersionBefore() throws IOException {
    Path before = mosey.folder().resolve("before");
    Path now = mosey.root().resolve("deploy/target/mosey");
    String build = mosey.root().resolve("deploy/src/build/previous-version").toString();
    String library = ClassLocation.of(picocli.CommandLine.class).toString();
    mosey.run(Duration.ofMinutes(3), build, BEFORE, "" + now, "" + before, library).ok();
    Files.createSymbolicLink(version, before.resolve("mosey"));
    mosey.environment().put("MOSEY_MOSD", version.resolve("bin/mosd").toString());
    mosey.run("mosixd", "start", "--local", "3", "--slots", "5").ok();
    NODES.forEach(node -> daemons.put(node, mosey.daemon(node).pid()));
    NODES.forEach(node -> urls.put(node, mosey.url(node)));
    NODES.forEach(node -> assertThat(program(node)).contains(before.toString()));
    Files.delete(version);
    Files.createSymbolicLink(version, now);
  }

  @AfterEach
  void stop() {
    mosey.close();
  }

  /** Returns the current command line of the node's original daemon PID. */
  private String program(String node) {
    try {
      return Files.readString(Path.of("/proc", "" + daemons.get(node), "cmdline"));
    } catch (IOException gone) {
      throw new AssertionError(node + " does not run", gone);
    }
  }

  private String submit(String home, String... words) {
    List<String> command =
        new ArrayList<>(List.of("mosq", "--node", urls.get(home), "submit", "--lease", "60s"));
    command.addAll(List.of(words));
    return mosey.run(command.toArray(String[]::new)).ok().line();
  }

  private void awaitThree() {
    for (String asked : NODES) {
      mosey.await(
          asked + " to see three nodes",
          () -> mosey.run("mosctl", "--node", urls.get(asked), "status", "-o", "json").out(),
          status -> status.split("\"state\":\"up\"", -1).length == 4);
    }
  }

  @Test
  @Timeout(value = 8, unit = TimeUnit.MINUTES)
  void nodesAreUpgradedOneByOneAndNothingIsLostOrBegunAgain() throws IOException {
    List<String> stay = new ArrayList<>();
    List<String> queued = new ArrayList<>();
    for (int i = 0; i < NODES.size(); i++) {
      String home = NODES.get(i);
      String host = NODES.get((i + 1) % NODES.size());
      stay.add(submit(home, "--on", host, "--", "sh", "-c", STAYS, "" + until));
      stay.add(submit(home, "--on", home, "--", "sh", "-c", STAYS, "" + until));
      queued.add(submit(home, "--hold", "--array", "1-8", "--", "sh", "-c", "echo $MOSEY_TASK"));
    }
    String moving =
        submit("alpha", "--move", "checkpoint", "--lock", "--", "sh", "-c", LEAVES, "" + until);
    for (String id : stay) {
      mosey.await(id + " to run", () -> mosey.state(id), "running"::equals);
    }
    mosey.await(moving + " to run", () -> mosey.state(moving), "running"::equals);

    for (String node : NODES) {
      mosey.run("mosctl", "restart", node).ok();
      mosey.await(
          node + " to run the current version", () -> program(node), it -> !it.contains("before"));
      awaitThree();
      // Cover old homes with new hosts, and new homes with old hosts.
      for (String home : NODES) {
        for (String host : NODES) {
          String hello = submit(home, "--on", host, "--wait", "--", "echo", home, host);
          assertThat(mosey.run("mosq", "logs", hello.lines().findFirst().orElseThrow()).ok().out())
              .isEqualTo(home + " " + host + "\n");
        }
      }
      String host = mosey.json("mosq", "show", moving).path("host").asText();
      String next = NODES.get((NODES.indexOf(host) + 1) % NODES.size());
      assertThat(mosey.run("migrate", moving, next).ok().out())
          .contains(String.format(Locale.ROOT, "%s migrated from %s to %s", moving, host, next));
    }

    Files.writeString(until, "");
    for (String id : stay) {
      mosey.run("mosq", "wait", id).ok();
      JsonNode job = mosey.json("mosq", "show", id);
      assertThat(job.path("incarnation").asInt()).as(id).isEqualTo(1);
      List<String> said = mosey.run("mosq", "logs", id).ok().out().lines().toList();
      assertThat(said).as(id).hasSize(2);
      assertThat(said.getFirst()).as(id).isEqualTo(said.getLast());
    }
    mosey.run("mosq", "wait", moving).ok();
    for (String id : queued) {
      mosey.run("mosq", "release", id).ok();
      mosey.run("mosq", "wait", id).ok();
      for (int task = 1; task <= 8; task++) {
        assertThat(mosey.run("mosq", "logs", id + "." + task).ok().out()).isEqualTo(task + "\n");
      }
    }
  }
}
