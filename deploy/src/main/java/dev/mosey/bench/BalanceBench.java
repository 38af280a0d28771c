package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.demo.DemoFailure;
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
   * also dwarf the startup of nine JVMs for the first migrations, which here share two cores.
   */
  private static final List<Double> SECONDS =
      List.of(21.0, 30.0, 12.0, 33.0, 24.0, 9.0, 36.0, 18.0, 30.0, 15.0, 33.0, 27.0);

  private static final int NODES = 4;
  private static final double WITHIN = 1.15;
  private static final double LONG_SECONDS = 600;

  /** A node with a load below this value counts as idle. */
  private static final double IDLE = 0.3;

  private final BenchCluster cluster;
  private final Path distribution;
  private final double scale;

  private BalanceBench(BenchCluster cluster, Path distribution, double scale) {
    this.cluster = cluster;
    this.distribution = distribution;
    this.scale = scale;
  }

  /** Runs on a dedicated cluster whose nodes each have one core of speed 1 and sixteen slots. */
  static List<BenchResult> run(Path distribution, boolean quick) throws IOException {
    try (BenchCluster cluster = BenchCluster.ofOneCore(distribution, NODES)) {
      return new BalanceBench(cluster, distribution, quick ? 0.05 : 1).run(quick ? 1 : 2);
    }
  }

  private List<BenchResult> run(int rounds) throws IOException {
    Measurements balanced = new Measurements();
    Measurements still = new Measurements();
    Measurements queued = new Measurements();
    Measurements moves = new Measurements();
    // A quick run only checks that the benchmark works, so it skips the baselines.
    Optional<SlurmCluster> slurm =
        rounds == 1
            ? Optional.empty()
            : SlurmCluster.start(cluster.directory().resolve("slurm"), NODES, 1);
    try {
      for (int round = 0; round < rounds; round++) {
        long before = moved();
        balanced.add(makespan("opportunity-cost"));
        moves.add((double) (moved() - before));
        // The static policy never migrates and always takes four times the bound. Run it once.
        if (round == 0 && rounds > 1) {
          still.add(makespan("static"));
        }
        if (slurm.isPresent()) {
          queued.add(slurm.get().makespan(lengths()));
        }
      }
    } finally {
      slurm.ifPresent(SlurmCluster::close);
    }
    double bound = lengths().stream().mapToDouble(each -> each).sum() / NODES;
    List<BenchResult> figures = new ArrayList<>();
    figures.add(
        new BenchResult("balance", "lower bound, work freely divisible", bound, "s", null, 1));
    figures.add(
        new BenchResult(
            "balance", "lower bound, equal CPU share per task", alike(lengths()), "s", null, 1));
    figures.add(
        new BenchResult(
            "balance",
            "makespan, 12 tasks from 1 of 4 nodes",
            balanced.median(),
            "s",
            "< %.1f".formatted(bound * WITHIN),
            rounds));
    figures.add(new BenchResult("balance", "migrations", moves.median(), "", null, rounds));
    if (still.count() > 0) {
      figures.add(
          new BenchResult("balance", "makespan, policy static", still.median(), "s", null, 1));
    }
    figures.add(
        queued.count() > 0
            ? new BenchResult(
                "balance", "Slurm, queued on 4 nodes", queued.median(), "s", null, rounds)
            : BenchResult.absent("balance", "Slurm, queued on 4 nodes: " + SlurmCluster.missing()));
    figures.add(
        new BenchResult("balance", "until a new node runs 3 of 12 tasks", joins(), "s", "< 10", 1));
    return figures;
  }

  /** Returns the number of successful migrations in the cluster so far. */
  private long moved() {
    long moved = 0;
    for (JsonNode move :
        cluster.get(cluster.names().getFirst(), "moves?limit=1000").path("items")) {
      moved += move.path("outcome").asText().equals("moved") ? 1 : 0;
    }
    return moved;
  }

  /**
   * Returns the makespan if every task gets an equal share of the cluster, up to one machine. This
   * is the best result for a scheduler that does not know the durations and treats tasks equally.
   */
  static double alike(List<Double> lengths) {
    List<Double> sorted = lengths.stream().sorted().toList();
    double seconds = 0;
    double done = 0;
    for (int ended = 0; ended < sorted.size(); ended++) {
      double share = Math.min(1, NODES / (double) (sorted.size() - ended));
      seconds += (sorted.get(ended) - done) / share;
      done = sorted.get(ended);
    }
    return seconds;
  }

  private List<Double> lengths() {
    return SECONDS.stream().map(each -> each * scale).toList();
  }

  private double makespan(String policy) throws IOException {
    cluster.shell.run("tune", "--set", "policy=" + policy);
    Path folder = Files.createTempDirectory(cluster.directory(), "balance-");
    List<String> others = cluster.names().subList(1, NODES);
    others.forEach(node -> cluster.shell.run("mosctl", "block", node));
    List<String> ids = submit(folder, lengths());
    awaitRunning(ids);
    if (scale == 1) {
      // Starting twelve JVMs raises the load of all four nodes, which share this machine.
      cluster.await("the other nodes to be idle", () -> others.stream().allMatch(this::isIdle));
    }
    others.forEach(node -> cluster.shell.run("mosctl", "noblock", node));
    double seconds = untilAllEnd(cluster, folder, ids.size());
    cluster.await("the tasks to be recorded", () -> count(ids, "done") == ids.size());
    return seconds;
  }

  /** Releases the tasks and returns the seconds until all have finished. */
  static double untilAllEnd(BenchCluster cluster, Path folder, int bodies) throws IOException {
    Files.writeString(folder.resolve("go"), "");
    long begin = System.nanoTime();
    cluster.await("all tasks to end", () -> files(folder.resolve("done")) == bodies);
    return (System.nanoTime() - begin) / 1e9;
  }

  /**
   * Runs twelve long tasks on three nodes, and returns the seconds a fourth needs to get its share.
   */
  private double joins() throws IOException {
    cluster.shell.run("tune", "--set", "policy=opportunity-cost");
    String last = cluster.names().getLast();
    cluster.shell.run("mosixd", "stop", last);
    Path folder = Files.createTempDirectory(cluster.directory(), "balance-");
    List<Double> lengths = SECONDS.stream().map(each -> LONG_SECONDS).toList();
    List<String> ids = submit(folder, lengths);
    awaitRunning(ids);
    Files.writeString(folder.resolve("go"), "");
    Path on = folder.resolve("on");
    cluster.await(
        "four tasks on each of three nodes",
        () ->
            cluster.names().subList(0, NODES - 1).stream()
                .allMatch(node -> files(on.resolve(node)) == 4));
    BenchCluster.pause(6_000); // wait out the residency of newly arrived tasks
    Thread starter = Thread.ofVirtual().start(() -> cluster.shell.run("mosixd", "start"));
    cluster.await("the node to be up", () -> isUp(last));
    long begin = System.nanoTime();
    cluster.await("the new node to get its share of the tasks", () -> files(on.resolve(last)) == 3);
    double seconds = (System.nanoTime() - begin) / 1e9;
    join(starter);
    ids.forEach(id -> cluster.shell.run("mosq", "cancel", id));
    return seconds;
  }

  private static void join(Thread thread) {
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
  }

  private boolean isIdle(String node) {
    for (JsonNode each : cluster.get(node, "nodes").path("items")) {
      if (each.path("name").asText().equals(node)) {
        return each.path("load").asDouble(1) < IDLE;
      }
    }
    return false;
  }

  private boolean isUp(String node) {
    for (JsonNode each : cluster.get(cluster.names().getFirst(), "nodes").path("items")) {
      if (each.path("name").asText().equals(node)) {
        return each.path("state").asText().equals("up") && each.path("slots").asInt() > 0;
      }
    }
    return false;
  }

  private List<String> submit(Path folder, List<Double> lengths) {
    List<String> ids = new ArrayList<>();
    for (int body = 0; body < lengths.size(); body++) {
      ids.add(
          cluster
              .shell
              .run(
                  "mosq",
                  "submit",
                  "--memory",
                  "100M",
                  "--jar",
                  distribution.resolve("lib/demo/mosey-demo.jar").toString(),
                  "--class",
                  CpuShareProgram.class.getName(),
                  "--",
                  folder.toString(),
                  "body-" + body,
                  lengths.get(body).toString())
              .strip());
    }
    return ids;
  }

  private void awaitRunning(List<String> ids) {
    cluster.await("all tasks to run", () -> count(ids, "running") == ids.size());
  }

  private long count(List<String> ids, String state) {
    return ids.stream()
        .filter(
            id ->
                cluster
                    .get(cluster.names().getFirst(), "jobs/" + id)
                    .path("state")
                    .asText()
                    .equals(state))
        .count();
  }

  private static int files(Path folder) {
    String[] files = folder.toFile().list();
    return files == null ? 0 : files.length;
  }
}
