package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.TestbedException;
import dev.mosey.node.keeper.ClassLocation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Measures the makespan of twelve tasks of unequal length that all start on one of four nodes. The
 * baselines are the lower bound for freely divisible work, the {@code static} policy, and Slurm on
 * four equivalent machines, in alternating runs. Also measures how soon a joining node gets its
 * share of the tasks. {@link CpuShareProgram} emulates the machines.
 */
final class BalanceBench {
  /**
   * Task durations on one unshared machine. A quarter of their sum, 72 s, is the lower bound. Equal
   * sharing can approach that bound because no task is much longer than the next. The durations
   * also dwarf the startup of the nine JVMs that the first migrations need, even on two shared
   * cores.
   */
  private static final List<Double> TASK_SECONDS =
      List.of(21.0, 30.0, 12.0, 33.0, 24.0, 9.0, 36.0, 18.0, 30.0, 15.0, 33.0, 27.0);

  private static final int NODES = 4;
  private static final double TARGET_RATIO = 1.15;
  private static final double LONG_TASK_SECONDS = 600;

  /** A node with a load below this value counts as idle. */
  private static final double IDLE_LOAD_THRESHOLD = 0.3;

  private final BenchCluster cluster;
  private final double scale;

  private BalanceBench(BenchCluster cluster, double scale) {
    this.cluster = cluster;

    this.scale = scale;
  }

  /** Runs on a dedicated cluster whose nodes each have one core of speed 1 and sixteen slots. */
  static void run(Path distribution, boolean quick, BenchReport report) throws IOException {
    try (BenchCluster cluster = BenchCluster.withSingleCoreNodes(distribution, NODES)) {
      new BalanceBench(cluster, quick ? 0.05 : 1).run(quick ? 1 : 2, report);
    }
  }

  private void run(int rounds, BenchReport report) throws IOException {
    Measurements balancedMakespans = new Measurements();
    Measurements staticMakespans = new Measurements();
    Measurements slurmMakespans = new Measurements();
    Measurements migrationCounts = new Measurements();
    // A quick run only checks that the benchmark works, so it skips the baselines.
    Optional<SlurmCluster> slurm =
        rounds == 1
            ? Optional.empty()
            : SlurmCluster.start(cluster.directory().resolve("slurm"), NODES, 1);
    try {
      for (int round = 0; round < rounds; round++) {
        report.step("round", round + 1, rounds);
        long migrationsBefore = countMigrations();
        balancedMakespans.add(measureMakespan("opportunity-cost"));
        migrationCounts.add((double) (countMigrations() - migrationsBefore));
        // The static policy never migrates and always takes four times the bound. Run it once.
        if (round == 0 && rounds > 1) {
          staticMakespans.add(measureMakespan("static"));
        }
        if (slurm.isPresent()) {
          slurmMakespans.add(slurm.get().measureMakespan(taskDurations()));
        }
      }
    } finally {
      slurm.ifPresent(SlurmCluster::close);
    }
    double lowerBound = taskDurations().stream().mapToDouble(seconds -> seconds).sum() / NODES;
    report.add(
        new BenchResult("balance", "lower bound, work freely divisible", lowerBound, "s", 1));
    report.add(
        new BenchResult(
            "balance",
            "lower bound, equal CPU share per task",
            equalShareMakespan(taskDurations()),
            "s",
            1));
    report.add(
        new BenchResult(
            "balance",
            "makespan, 12 tasks from 1 of 4 nodes",
            balancedMakespans.median(),
            "s",
            "< %.1f".formatted(lowerBound * TARGET_RATIO),
            rounds));
    report.add(new BenchResult("balance", "migrations", migrationCounts.median(), "", rounds));
    if (staticMakespans.count() > 0) {
      report.add(
          new BenchResult("balance", "makespan, policy static", staticMakespans.median(), "s", 1));
    }
    report.add(
        slurmMakespans.count() > 0
            ? new BenchResult(
                "balance", "Slurm, queued on 4 nodes", slurmMakespans.median(), "s", rounds)
            : BenchResult.absent(
                "balance", "Slurm, queued on 4 nodes: " + SlurmCluster.unavailableReason()));
    report.add(
        new BenchResult(
            "balance", "until a new node runs 3 of 12 tasks", measureJoin(), "s", "< 10", 1));
  }

  /** Returns the number of successful migrations in the cluster so far. */
  private long countMigrations() {
    long count = 0;
    for (JsonNode move :
        cluster.get(cluster.nodeNames().getFirst(), "moves?limit=1000").path("items")) {
      count += move.path("outcome").asText().equals("moved") ? 1 : 0;
    }
    return count;
  }

  /**
   * Returns the makespan if every task gets an equal share of the cluster, up to one machine. This
   * is the best result for a scheduler that does not know the durations and treats tasks equally.
   */
  static double equalShareMakespan(List<Double> durations) {
    List<Double> sorted = durations.stream().sorted().toList();
    double seconds = 0;
    double completedWork = 0;
    for (int i = 0; i < sorted.size(); i++) {
      double share = Math.min(1, NODES / (double) (sorted.size() - i));
      seconds += (sorted.get(i) - completedWork) / share;
      completedWork = sorted.get(i);
    }
    return seconds;
  }

  private List<Double> taskDurations() {
    return TASK_SECONDS.stream().map(seconds -> seconds * scale).toList();
  }

  private double measureMakespan(String policy) throws IOException {
    cluster.shell.run("tune", "--set", "policy=" + policy);
    Path directory = Files.createTempDirectory(cluster.directory(), "balance-");
    List<String> otherNodes = cluster.nodeNames().subList(1, NODES);
    otherNodes.forEach(node -> cluster.shell.run("mosctl", "block", node));
    List<String> ids = submit(directory, taskDurations());
    awaitRunning(ids);
    if (scale == 1) {
      // Starting twelve JVMs raises the load of all four nodes, which share this machine.
      cluster.await("the other nodes to be idle", () -> otherNodes.stream().allMatch(this::isIdle));
    }
    otherNodes.forEach(node -> cluster.shell.run("mosctl", "noblock", node));
    double seconds = releaseAndAwaitTasks(cluster, directory, ids.size());
    cluster.await("the tasks to be recorded", () -> countInState(ids, "done") == ids.size());
    return seconds;
  }

  /** Releases the tasks and returns the seconds until all have finished. */
  static double releaseAndAwaitTasks(BenchCluster cluster, Path directory, int taskCount)
      throws IOException {
    Files.writeString(directory.resolve("go"), "");
    long startNanos = System.nanoTime();
    cluster.await("all tasks to end", () -> countFiles(directory.resolve("done")) == taskCount);
    return (System.nanoTime() - startNanos) / 1e9;
  }

  /**
   * Runs twelve long tasks on three nodes, and returns the seconds a fourth needs to get its share.
   */
  private double measureJoin() throws IOException {
    cluster.shell.run("tune", "--set", "policy=opportunity-cost");
    String joiningNode = cluster.nodeNames().getLast();
    cluster.shell.run("mosixd", "stop", joiningNode);
    Path directory = Files.createTempDirectory(cluster.directory(), "balance-");
    List<Double> durations = TASK_SECONDS.stream().map(seconds -> LONG_TASK_SECONDS).toList();
    List<String> ids = submit(directory, durations);
    awaitRunning(ids);
    Files.writeString(directory.resolve("go"), "");
    Path markerDirectory = directory.resolve("on");
    cluster.await(
        "four tasks on each of three nodes",
        () ->
            cluster.nodeNames().subList(0, NODES - 1).stream()
                .allMatch(node -> countFiles(markerDirectory.resolve(node)) == 4));
    BenchCluster.pause(6_000); // wait out the residency of newly arrived tasks
    Thread starter = Thread.ofVirtual().start(() -> cluster.shell.run("mosixd", "start"));
    cluster.await("the node to be up", () -> isUp(joiningNode));
    long startNanos = System.nanoTime();
    cluster.await(
        "the new node to get its share of the tasks",
        () -> countFiles(markerDirectory.resolve(joiningNode)) == 3);
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    join(starter);
    ids.forEach(id -> cluster.shell.run("mosq", "cancel", id));
    return seconds;
  }

  private static void join(Thread thread) {
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  private boolean isIdle(String node) {
    for (JsonNode entry : cluster.get(node, "nodes").path("items")) {
      if (entry.path("name").asText().equals(node)) {
        return entry.path("load").asDouble(1) < IDLE_LOAD_THRESHOLD;
      }
    }
    return false;
  }

  private boolean isUp(String node) {
    for (JsonNode entry : cluster.get(cluster.nodeNames().getFirst(), "nodes").path("items")) {
      if (entry.path("name").asText().equals(node)) {
        return entry.path("state").asText().equals("up") && entry.path("slots").asInt() > 0;
      }
    }
    return false;
  }

  private List<String> submit(Path directory, List<Double> durations) {
    List<String> ids = new ArrayList<>();
    for (int i = 0; i < durations.size(); i++) {
      ids.add(
          cluster
              .shell
              .run(
                  "mosq",
                  "submit",
                  "--memory",
                  "100M",
                  "--jar",
                  ClassLocation.of(CpuShareProgram.class).toString(),
                  "--class",
                  CpuShareProgram.class.getName(),
                  "--",
                  directory.toString(),
                  "body-" + i,
                  durations.get(i).toString())
              .strip());
    }
    return ids;
  }

  private void awaitRunning(List<String> ids) {
    cluster.await("all tasks to run", () -> countInState(ids, "running") == ids.size());
  }

  private long countInState(List<String> ids, String state) {
    return ids.stream()
        .filter(
            id ->
                cluster
                    .get(cluster.nodeNames().getFirst(), "jobs/" + id)
                    .path("state")
                    .asText()
                    .equals(state))
        .count();
  }

  private static int countFiles(Path directory) {
    String[] files = directory.toFile().list();
    return files == null ? 0 : files.length;
  }
}
