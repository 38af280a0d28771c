package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Runs the named benchmarks, or all by default, prints a table and writes the results as JSON.
 * Exits with 0 if every benchmark completed, even if targets were missed, because timings on a
 * shared machine are unreliable.
 */
public final class Bench {
  private static final int PROGRESS_SECONDS = 10;

  private interface Benchmark {
    void run(boolean quick, BenchReport report) throws Exception;
  }

  private final Path distribution;
  private final Path outputDirectory;

  /** The three-node cluster of the current benchmark, or null if it uses none. */
  private BenchCluster cluster;

  private int migrationsMax = Integer.MAX_VALUE;

  private Bench(Path distribution, Path outputDirectory) {
    this.distribution = distribution;
    this.outputDirectory = outputDirectory;
  }

  /** {@code Bench DISTRIBUTION OUTPUT-FOLDER [--quick] [--moves=N] [NAME...]}. */
  public static void main(String[] arguments) {
    Bench bench =
        new Bench(Path.of(arguments[0]).toAbsolutePath(), Path.of(arguments[1]).toAbsolutePath());
    Map<String, Benchmark> benchmarks = bench.benchmarks();
    List<String> names = new ArrayList<>(Arrays.asList(arguments).subList(2, arguments.length));
    boolean quick = names.removeIf("--quick"::equals);
    for (String argument : List.copyOf(names)) {
      if (argument.matches("--moves=[1-9]\\d{0,5}")) {
        bench.migrationsMax = Integer.parseInt(argument.substring("--moves=".length()));
        names.remove(argument);
      }
    }
    for (String name : names) {
      if (!benchmarks.containsKey(name)) {
        System.err.println("bench: no benchmark is named " + name);
        System.err.println(
            "hint: " + String.join(", ", benchmarks.keySet()) + ", --quick, --moves=N");
        System.exit(2);
      }
    }
    System.exit(
        bench.runBenchmarks(benchmarks, names.isEmpty() ? benchmarks.keySet() : names, quick)
            ? 0
            : 1);
  }

  /** Runs the named benchmarks and returns true if all of them completed. */
  private boolean runBenchmarks(
      Map<String, Benchmark> benchmarks, Collection<String> names, boolean quick) {
    Path file = outputDirectory.resolve("bench.json");
    BenchReport report = new BenchReport(file, quick, System.out);
    boolean allCompleted = true;
    try (ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor()) {
      timer.scheduleWithFixedDelay(
          () -> System.err.println(report.progress()),
          PROGRESS_SECONDS,
          PROGRESS_SECONDS,
          TimeUnit.SECONDS);
      int position = 0;
      for (String name : names) {
        report.begin(name, ++position, names.size());
        try {
          benchmarks.get(name).run(quick, report);
        } catch (TestbedException e) {
          System.err.println("bench: " + name + ": " + e.getMessage());
          allCompleted = false;
        } catch (Exception e) {
          System.err.println("bench: " + name + ": " + e);
          allCompleted = false;
        } finally {
          stopCluster();
        }
      }
    }
    System.out.println("also as JSON: " + file);
    return allCompleted;
  }

  private Map<String, Benchmark> benchmarks() {
    Map<String, Benchmark> benchmarks = new LinkedHashMap<>();
    benchmarks.put("spawn", (quick, report) -> report.addAll(SpawnBench.run(quick)));
    benchmarks.put("home", (quick, report) -> report.addAll(HomeBench.run(outputDirectory, quick)));
    benchmarks.put("size", (quick, report) -> report.addAll(SizeBench.run(outputDirectory, quick)));
    benchmarks.put("backlog", (quick, report) -> BacklogBench.run(distribution, quick, report));
    benchmarks.put(
        "crowd",
        (quick, report) -> report.addAll(ClusterFormationBench.run(distribution, quick, report)));
    benchmarks.put("idle", (quick, report) -> report.addAll(IdleBench.run(startCluster(), quick)));
    benchmarks.put(
        "start", (quick, report) -> report.addAll(StartBench.run(startCluster(), quick)));
    benchmarks.put(
        "typed", (quick, report) -> CommandLatencyBench.run(startCluster(), quick, report));
    benchmarks.put("pipe", (quick, report) -> report.addAll(PipeBench.run(distribution, quick)));
    benchmarks.put("files", (quick, report) -> FilesBench.run(distribution, quick, report));
    benchmarks.put("system", (quick, report) -> SystemBench.run(distribution, quick, report));
    benchmarks.put("handover", (quick, report) -> HandoverBench.run(distribution, quick, report));
    benchmarks.put(
        "throughput", (quick, report) -> ThroughputBench.run(distribution, quick, report));
    benchmarks.put(
        "moves",
        (quick, report) -> MigrationBench.run(startCluster(), quick, migrationsMax, report));
    benchmarks.put(
        "live",
        (quick, report) ->
            LiveBench.run(startCluster(), distribution, quick, migrationsMax, report));
    benchmarks.put(
        "python", (quick, report) -> PythonBench.run(startCluster(), distribution, quick, report));
    benchmarks.put("recovery", (quick, report) -> RecoveryBench.run(distribution, quick, report));
    benchmarks.put("mon", MonBench::run);
    benchmarks.put("list", (quick, report) -> report.addAll(ListBench.run(startCluster(), quick)));
    benchmarks.put("history", (quick, report) -> HistoryBench.run(distribution, quick, report));
    benchmarks.put(
        "slurm", (quick, report) -> SlurmBench.run(startCluster(), distribution, quick, report));
    benchmarks.put(
        "balance", (quick, report) -> new BalanceBench(distribution, quick, report).run());
    benchmarks.put("spread", (quick, report) -> SpreadBench.run(distribution, quick, report));
    benchmarks.put("large", (quick, report) -> LargeJobBench.run(distribution, quick, report));
    return benchmarks;
  }

  /** No benchmark inherits warm daemons or a queue, so its figures do not depend on the order. */
  private void stopCluster() {
    if (cluster != null) {
      cluster.close();
      cluster = null;
    }
  }

  private BenchCluster startCluster() throws IOException {
    cluster = new BenchCluster(distribution, 3);
    return cluster;
  }
}
