package dev.mosey.deploy.suites;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.Shell;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.Testbed;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/**
 * Three separate machines with the recommended tunes, and one suite in the user's home directory on
 * alpha. The other machines mount that directory.
 */
final class SuiteCluster implements AutoCloseable {
  static final List<String> NODES = List.of("alpha", "beta", "gamma");

  /** The suites send signals that a build in the background would ignore. */
  static final List<String> DEFAULT_SIGNALS = List.of("env", "--default-signal");

  private static final int CONCURRENT_RUNS = 3;
  private static final Path TREE = SeparateMachines.HOME.resolve("tree");
  private static final Path SCRIPTS = SeparateMachines.HOME.resolve("scripts");
  private static final Path LOGS = SeparateMachines.HOME.resolve("logs");

  private static final Path VISITS = LOGS.resolve("visits.txt");

  private final Suite suite;
  private final Testbed testbed =
      new Testbed(Suite.ROOT.resolve("deploy/target/mosey"), Machine.named(NODES));

  SuiteCluster(Suite suite) {
    this.suite = suite;
  }

  /** Copies the suite to alpha and starts the nodes. */
  void start(Path tree) throws IOException, InterruptedException {
    assumeTrue(testbed.hasMachines(), "needs user namespaces: " + testbed.unavailableReason());
    assumeTrue(testbed.machines().hasFuse(), "needs FUSE");
    install(tree, TREE);
    install(Suite.RESOURCES, SCRIPTS);
    testbed.useSmallSnapshots();
    // With fewer slots, a node could refuse a migration for lack of capacity.
    testbed.environment().put("MOSD_SLOTS", Integer.toString(2 * CONCURRENT_RUNS));
    testbed.start();
    for (String node : NODES) {
      awaitLiveMigrationProbe(node);
    }
    testbed.setRecommendedTunes();
    testbed.awaitSnapshots();
  }

  private void awaitLiveMigrationProbe(String node) throws InterruptedException {
    Instant deadline = Instant.now().plus(Duration.ofMinutes(3));
    while (!testbed.shell(node).runJson("features", node).at("/items/0").hasNonNull("live")) {
      assertThat(Instant.now()).as("the end of the probe on " + node).isBefore(deadline);
      // sleeps because a node sends no event when it has probed its features
      Thread.sleep(Duration.ofMillis(500));
    }
  }

  private void install(Path source, Path pathOnAlpha) throws IOException {
    Path copy = testbed.machines().file("alpha", pathOnAlpha);
    copy(source, copy);
    try (Stream<Path> files = Files.walk(copy)) {
      for (Path file : files.toList()) {
        testbed.machines().chownToUser(file);
      }
    }
  }

  /** Runs test files on alpha without Mosey, and writes their logs to a directory of that name. */
  Results runDirectly(List<String> files, String runName)
      throws IOException, InterruptedException, ExecutionException {
    return runOnAlpha(files, runName, List.of());
  }

  private Results runOnAlpha(List<String> files, String runName, List<String> launcher)
      throws IOException, InterruptedException, ExecutionException {
    return runInBatches(
        files,
        runName,
        (_, program) -> {
          List<String> command = new ArrayList<>(DEFAULT_SIGNALS);
          command.addAll(launcher);
          command.addAll(program);
          return shell().run(command.toArray(String[]::new));
        });
  }

  /** Runs test files as migrating jobs, which start on each node in turn. */
  Results runAsJobs(List<String> files, MigrationTally tally)
      throws IOException, InterruptedException, ExecutionException {
    return runInBatches(
        files,
        "jobs",
        (index, program) ->
            MigratingJob.submit(shell(), NODES.get((index + 1) % NODES.size()), program)
                .migrateUntilEnd(tally));
  }

  /** Runs test files on alpha, whose processes leave for the other nodes as often as they can. */
  Results runSpread(List<String> files)
      throws IOException, InterruptedException, ExecutionException {
    return runOnAlpha(
        files,
        "spread",
        List.of(
            "MOSEY_SPREAD_FORCE=1",
            "FILE_TIMEOUT_SECONDS=7200",
            "MOSEY_SPREAD_LOG=" + VISITS,
            "mosrun",
            "--spread"));
  }

  /** Returns the number of times that a process of {@link #runSpread} has left. */
  long countDepartures() throws IOException {
    try (Stream<String> visits =
        Files.lines(testbed.machines().file("alpha", VISITS), StandardCharsets.ISO_8859_1)) {
      return visits.filter(visit -> !visit.startsWith("node=- ")).count();
    }
  }

  private interface BatchRunner {
    String run(int index, List<String> program) throws IOException, InterruptedException;
  }

  private Results runInBatches(List<String> files, String runName, BatchRunner runner)
      throws IOException, InterruptedException, ExecutionException {
    Path logs = LOGS.resolve(runName);
    shell().run("mkdir", "-p", logs.toString());
    List<Callable<String>> batches = new ArrayList<>();
    for (List<String> batch :
        files.stream().gather(Gatherers.windowFixed(suite.filesPerJob())).toList()) {
      List<String> program = new ArrayList<>(List.of("bash", SCRIPTS + "/suite.sh", suite.name()));
      program.addAll(List.of("run", logs.toString()));
      program.addAll(batch);
      int index = batches.size();
      batches.add(() -> runner.run(index, program));
    }
    try (ExecutorService executor = Executors.newFixedThreadPool(CONCURRENT_RUNS)) {
      StringBuilder output = new StringBuilder();
      for (Future<String> batch : executor.invokeAll(batches)) {
        output.append(batch.get());
      }
      Files.writeString(testbed.machines().file("alpha", logs.resolve("results.txt")), output);
      return Results.parse(output.toString());
    }
  }

  private Shell shell() {
    return testbed.shell("alpha", TREE);
  }

  private static void copy(Path source, Path target) {
    SystemCommands.Result result =
        SystemCommands.run("cp", "-aT", source.toString(), target.toString());
    assertThat(result.status()).as(result.output()).isZero();
  }

  /** Returns the directory that keeps the tests' logs after {@link #close}. */
  Path savedLogs() {
    return Suite.CACHE.resolve("logs").resolve(suite.name());
  }

  @Override
  public void close() throws IOException {
    try (testbed) {
      Path logs = testbed.machines().file("alpha", LOGS);
      if (Files.exists(logs)) {
        Trees.delete(savedLogs());
        copy(logs, Files.createDirectories(savedLogs()));
        // A failed test can leave paths that are too long for Java to delete.
        SystemCommands.run("rm", "-rf", testbed.machines().file("alpha", TREE).toString());
      }
    }
  }
}
