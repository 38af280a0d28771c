package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.node.user.ClassLocation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Performs a rolling upgrade under load from each earlier release to this version, so messages,
 * journals and handover state must be compatible between the two. Files in the source tree pin
 * these formats: see {@code GoldenTest}, {@code BooksSerializerTest}, {@code
 * HandoverCompatibilityTest}, {@code FramesTest} and {@link ReleasedDataIT}.
 */
@Order(1) // Starts first because this is one of the slowest classes.
class UpgradeIT {
  private static final List<String> NODES = List.of("alpha", "beta", "gamma");

  /** A script that prints its PID, waits until the file $0 exists, and prints its PID again. */
  private static final String PID_SCRIPT = "echo $$; until [ -e $0 ]; do sleep 0.5; done; echo $$";

  /**
   * A script that waits until the file $0 exists. On SIGTERM it exits with 85, so that it can
   * resume on another node.
   */
  private static final String MIGRATABLE_SCRIPT =
      "trap 'exit 85' TERM; until [ -e $0 ]; do sleep 0.5; done";

  /** A script that pipes 50,000 lines through the mosrun $0, with the home $1 and the host $2. */
  private static final String PIPE_SCRIPT =
      "seq 50000 | $0 --node $1 -r $2 sh -c 'cat; echo ran on $MOSEY_HOST >&2; exit 3'";

  /** Prints the ID and the hosts of an array that the mosq $0 and the node $1 hand over. */
  private static final String HANDOVER_SCRIPT =
      """
      cd "$(mktemp -d -p .)"
      $0 --node $1 submit --home beta --wait -o quiet -a 1-12 -- sh -c 'echo $MOSEY_HOST >{}'
      cat *
      """;

  /** Prints the directory and the ID of a held job that the mosq $0 and the node $1 hand over. */
  private static final String HELD_HANDOVER_SCRIPT =
      """
      cd "$(mktemp -d -p .)"; pwd; echo data | tee input >edited
      $0 --node $1 submit --home beta --hold -o quiet -- sh -c 'mv input result; echo job >edited'
      echo user >edited
      """;

  /** Like {@link #PID_SCRIPT}, but large enough to try a direct migration. */
  private static final String LARGE_SCRIPT =
      """
      exec perl -le '$x = "x"; $x x= 70 << 20; print $$; sleep 1 until -e $ARGV[0];
        print $$ if $x =~ tr/x// == 70 << 20' $0
      """;

  private final Installation mosey = new Installation();
  private final Path versionLink = mosey.folder().resolve("version");
  private final Path stopFile = mosey.folder().resolve("until");
  private final Map<String, Long> daemonPids = new HashMap<>();
  private final Map<String, String> urls = new HashMap<>();
  private final Path previousVersion = mosey.folder().resolve("before");
  private final Path currentVersion = mosey.binDirectory().getParent();

  private void startRelease(String commit) throws IOException {
    String build = mosey.root().resolve("deploy/src/build/previous-version").toString();
    String library = ClassLocation.of(picocli.CommandLine.class).toString();
    mosey
        .run(
            Duration.ofMinutes(10),
            build,
            commit,
            "" + currentVersion,
            "" + previousVersion,
            library)
        .ok();
    Files.createSymbolicLink(versionLink, previousVersion.resolve("mosey"));
    mosey.environment().put("MOSEY_MOSD", versionLink.resolve("bin/mosd").toString());
    // The rebuilt release has no start-up caches.
    mosey
        .run(Duration.ofMinutes(4), "mosixd", "start", "--local=3", "--slots=8", "--patience=3m")
        .ok();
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

  /** The directions in which live jobs migrate between a release and this version. */
  enum LiveMigration {
    NONE,
    TO_NEWER,
    BOTH_WAYS
  }

  @Test
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void upgradesFromLatestRelease() throws IOException {
    rollingUpgradeNeitherLosesNorRestartsJobs(
        "aaef8472", LiveMigration.BOTH_WAYS, /* handsOverStreams= */ true, /* hasCopies= */ true);
  }

  @ParameterizedTest
  @Tag("long")
  @CsvSource({
    "7d0e033, NONE, false, false",
    "9886756d, TO_NEWER, true, false",
    "2f1f9cf2, BOTH_WAYS, true, false",
    "d06fa9c3, BOTH_WAYS, true, false"
  })
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void rollingUpgradeNeitherLosesNorRestartsJobs(
      String release, LiveMigration liveMigration, boolean handsOverStreams, boolean hasCopies)
      throws IOException {
    boolean hasLiveMigration = liveMigration != LiveMigration.NONE;
    startRelease(release);
    List<String> pinnedJobs = new ArrayList<>();
    List<String> heldJobs = new ArrayList<>();
    for (String home : NODES) {
      String host = nextNode(home);
      pinnedJobs.add(submit(home, "--on", host, "--", "sh", "-c", PID_SCRIPT, "" + stopFile));
      pinnedJobs.add(submit(home, "--on", home, "--", "sh", "-c", PID_SCRIPT, "" + stopFile));
      heldJobs.add(submit(home, "--hold", "--array", "1-8", "--", "sh", "-c", "echo $MOSEY_TASK"));
    }
    String migratingId = startLockedJob("checkpoint", MIGRATABLE_SCRIPT);
    List<String> liveJobs =
        hasLiveMigration
            ? List.of(
                startLockedJob("live", PID_SCRIPT),
                startLockedJob("live", LARGE_SCRIPT),
                startLockedJob("live", PID_SCRIPT))
            : List.of();
    liveJobs.forEach(id -> migrate(id, "gamma"));
    pinnedJobs.forEach(this::awaitRunning);
    List<String> storedCopy = hasCopies ? handOverHeldJob() : List.of();
    List<CompletableFuture<CommandResult>> sessions =
        NODES.stream().map(this::startSession).toList();

    setTune("alpha", "differential", "0.37");
    for (String node : NODES) {
      upgrade(node);
      assertJobsRunBetweenAllNodes();
      assertTunesSpread(node);
      assertHandoverUsesOnly(name -> hasCopies || isUpgraded(name));
      migrate(migratingId, nextNode(host(migratingId)));
      if (hasLiveMigration) {
        // The first job leaves an old node. The last job stays there through the upgrade.
        migrate(liveJobs.getFirst(), node);
        migrate(liveJobs.get(1), node);
        if (liveMigration == LiveMigration.BOTH_WAYS || isUpgraded(nextNode(node))) {
          migrate(liveJobs.get(1), nextNode(node));
        } else {
          assertThat(mosey.run("migrate", liveJobs.get(1), nextNode(node)).err())
              .contains(nextNode(node) + " runs an older Mosey");
          assertThat(host(liveJobs.get(1))).isEqualTo(node);
        }
      }
    }
    liveJobs.forEach(id -> migrate(id, "beta"));
    if (hasCopies) {
      assertStoredCopyReturns(Path.of(storedCopy.getFirst()), storedCopy.getLast());
    }

    Files.writeString(stopFile, "");
    for (String id : pinnedJobs) {
      assertSamePid(awaitOutput(id));
      assertThat(mosey.json("mosq", "show", id).path("incarnation").asInt()).as(id).isEqualTo(1);
    }
    liveJobs.forEach(id -> assertSamePid(awaitOutput(id)));
    for (CompletableFuture<CommandResult> session : sessions) {
      if (handsOverStreams) {
        assertSamePid(session.join().ok());
      } else {
        assertThat(session.join().status()).as(session.join().err()).isEqualTo(137);
      }
    }
    mosey.run("mosq", "wait", migratingId).ok();
    heldJobs.forEach(this::assertHeldArrayRuns);
  }

  private void setTune(String node, String name, String value) {
    mosey.run("tune", "--node", urls.get(node), "--set", name + "=" + value).ok();
    NODES.forEach(peer -> awaitTune(peer, name, value));
  }

  private void awaitTune(String node, String name, String value) {
    mosey.await(
        name + " on " + node,
        () -> mosey.run("tune", "--node", urls.get(node)).out(),
        tunes -> tunes.lines().anyMatch(line -> line.matches(name + " +" + value + " .*")));
  }

  /** Changes a tune on the upgraded node and on the next one, and checks that none is lost. */
  private void assertTunesSpread(String upgradedNode) {
    setTune(upgradedNode, "residency", "1" + NODES.indexOf(upgradedNode));
    setTune(nextNode(upgradedNode), "residency", "2" + NODES.indexOf(upgradedNode));
    NODES.forEach(node -> awaitTune(node, "differential", "0.37"));
  }

  private void assertHeldArrayRuns(String id) {
    mosey.run("mosq", "release", id).ok();
    mosey.run("mosq", "wait", id).ok();
    for (int task = 1; task <= 8; task++) {
      assertThat(mosey.run("mosq", "logs", id + "." + task).ok().out()).isEqualTo(task + "\n");
    }
  }

  private static String nextNode(String node) {
    return NODES.get((NODES.indexOf(node) + 1) % NODES.size());
  }

  private String host(String id) {
    return mosey.json("mosq", "show", id).path("host").asText();
  }

  private void awaitRunning(String id) {
    mosey.await(id + " to run", () -> mosey.state(id), "running"::equals);
  }

  private CommandResult awaitOutput(String id) {
    mosey.run("mosq", "wait", id).ok();
    return mosey.run("mosq", "logs", id).ok();
  }

  private static void assertSamePid(CommandResult result) {
    assertThat(result.out()).matches("(\\d+\n)\\1");
  }

  /** Starts a job that migrates only on request. */
  private String startLockedJob(String moveMode, String script) {
    String id =
        submit("alpha", "--move", moveMode, "--lock", "--", "sh", "-c", script, "" + stopFile);
    awaitRunning(id);
    return id;
  }

  /**
   * Starts a {@code mosrun} session from the home to the next node, which lasts until the stop file
   * exists.
   */
  private CompletableFuture<CommandResult> startSession(String home) {
    Path startedFile = mosey.folder().resolve("session-" + home);
    String[] command = {
      tool(home, "mosrun"),
      "--node",
      urls.get(home),
      "-r",
      nextNode(home),
      "sh",
      "-c",
      "touch $1; " + PID_SCRIPT,
      "" + stopFile,
      "" + startedFile
    };
    CompletableFuture<CommandResult> session =
        CompletableFuture.supplyAsync(
            () -> mosey.run(Duration.ofMinutes(15), command), Thread::startVirtualThread);
    mosey.await(
        "mosrun to start",
        () -> Files.exists(startedFile) || session.isDone(),
        Boolean::booleanValue);
    assertThat(session).isNotDone();
    return session;
  }

  /** Returns the path of a tool of the version that the node runs now. */
  private String tool(String node, String name) {
    Path version = isUpgraded(node) ? currentVersion : previousVersion.resolve("mosey");
    return version.resolve("bin").resolve(name).toString();
  }

  private boolean isUpgraded(String node) {
    return daemonCommandLine(node).contains(currentVersion.toString());
  }

  private List<ProcessHandle> keepers(String node) {
    return ProcessHandle.of(daemonPids.get(node))
        .orElseThrow()
        .children()
        .filter(child -> child.info().command().orElse("").endsWith("/mosd-keeper"))
        .toList();
  }

  private void upgrade(String node) {
    ProcessHandle keeper = keepers(node).getFirst();
    mosey.run("mosctl", "restart", node).ok();
    mosey.await(
        node + " to run the current version", () -> isUpgraded(node), Boolean::booleanValue);
    awaitAllNodesUp();
    assertThat(keepers(node)).as("the keepers of " + node).containsExactly(keeper);
    assertThat(keeper.info().command().orElseThrow()).startsWith(previousVersion.toString());
  }

  /** Migrates a job, unless it already runs on the target. */
  private void migrate(String id, String target) {
    JsonNode before = mosey.json("mosq", "show", id);
    if (before.path("host").asText().equals(target)) {
      return;
    }
    mosey.run("migrate", id, target).ok();
    awaitRunning(id);
    JsonNode after = mosey.json("mosq", "show", id);
    assertThat(after.path("host").asText()).isEqualTo(target);
    assertThat(after.path("moves").size()).isEqualTo(before.path("moves").size() + 1);
    assertThat(after.path("restarts").asInt()).isZero();
  }

  private List<String> handOverHeldJob() {
    return mosey
        .run("sh", "-ec", HELD_HANDOVER_SCRIPT, tool("alpha", "mosq"), urls.get("alpha"))
        .ok()
        .out()
        .lines()
        .toList();
  }

  private void assertStoredCopyReturns(Path project, String id) {
    mosey.run("mosq", "release", id).ok();
    mosey.run("mosq", "--node", urls.get("alpha"), "wait", id).ok();
    assertThat(project.resolve("input")).doesNotExist();
    assertThat(project.resolve("result")).hasContent("data");
    assertThat(project.resolve("edited")).hasContent("user");
    assertThat(project.resolve("edited.from-beta")).hasContent("job");
  }

  /** Alpha hands an array over to beta. Gamma shows it even if it is too old to run it. */
  private void assertHandoverUsesOnly(Predicate<String> supportsHandover) {
    CommandResult result =
        mosey.run("sh", "-ec", HANDOVER_SCRIPT, tool("alpha", "mosq"), urls.get("alpha"));
    if (!supportsHandover.test("beta")) {
      assertThat(result.err()).contains("beta cannot take the job", "runs an older Mosey");
      return;
    }
    List<String> lines = result.ok().out().lines().toList();
    assertThat(lines.subList(1, lines.size()))
        .hasSize(12)
        .isSubsetOf(supportsHandover.test("gamma") ? List.of("beta", "gamma") : List.of("beta"));
    assertThat(
            mosey
                .run(tool("gamma", "mosq"), "--node", urls.get("gamma"), "show", lines.getFirst())
                .ok()
                .out())
        .containsPattern("state +done");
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
        CommandResult result =
            mosey.run("sh", "-c", PIPE_SCRIPT, tool(home, "mosrun"), urls.get(home), host);
        String description = "mosrun from " + home + " to " + host + ": " + result.err();
        assertThat(result.status()).as(description).isEqualTo(3);
        assertThat(result.out()).as(description).isEqualTo(Installation.counterOutput(50_000));
        // A new home first warns that an old host cannot verify the working directory.
        assertThat(result.err()).as(description).endsWith("ran on " + host + "\n");
      }
    }
  }
}
