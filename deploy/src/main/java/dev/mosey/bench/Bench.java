package dev.mosey.bench;

import com.fasterxml.jackson.databind.SerializationFeature;
import dev.mosey.demo.DemoFailure;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Runs the named benchmarks, or all by default, prints a table and writes the results as JSON.
 * Exits with 0 if every benchmark completed, even if targets were missed, because timings on a
 * shared machine are unreliable.
 */
public final class Bench {
  private interface Benchmark {
    List<BenchResult> run(boolean quick) throws Exception;
  }

  private final Path distribution;
  private final Path outputDirectory;

  /** The three-node cluster shared by the benchmarks, or null until first used. */
  private BenchCluster cluster;

  private int migrationsMax = Integer.MAX_VALUE;

  private Bench(Path distribution, Path outputDirectory) {
    this.distribution = distribution;
    this.outputDirectory = outputDirectory;
  }

  /** {@code Bench DISTRIBUTION OUTPUT-FOLDER [--quick] [--moves=N] [NAME...]}. */
  public static void main(String[] arguments) throws IOException {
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
      Map<String, Benchmark> benchmarks, Collection<String> names, boolean quick)
      throws IOException {
    List<BenchResult> results = new ArrayList<>();
    boolean allCompleted = true;
    printHeader();
    try {
      for (String name : names) {
        try {
          List<BenchResult> benchmarkResults = benchmarks.get(name).run(quick);
          benchmarkResults.forEach(Bench::print);
          results.addAll(benchmarkResults);
        } catch (DemoFailure e) {
          System.err.println("bench: " + name + ": " + e.getMessage());
          allCompleted = false;
        } catch (Exception e) {
          System.err.println("bench: " + name + ": " + e);
          allCompleted = false;
        }
      }
    } finally {
      if (cluster != null) {
        cluster.close();
      }
    }
    writeJson(outputDirectory, results, quick);
    return allCompleted;
  }

  private Map<String, Benchmark> benchmarks() {
    Map<String, Benchmark> benchmarks = new LinkedHashMap<>();
    benchmarks.put("spawn", SpawnBench::run);
    benchmarks.put("home", quick -> HomeBench.run(outputDirectory, quick));
    benchmarks.put("size", quick -> SizeBench.run(outputDirectory, quick));
    benchmarks.put("backlog", quick -> BacklogBench.run(distribution, quick));
    benchmarks.put("crowd", quick -> ClusterFormationBench.run(distribution, quick));
    benchmarks.put("idle", quick -> IdleBench.run(cluster(), quick));
    benchmarks.put("start", quick -> StartBench.run(cluster(), quick));
    benchmarks.put("typed", quick -> CommandLatencyBench.run(cluster(), quick));
    benchmarks.put("pipe", quick -> PipeBench.run(distribution, quick));
    benchmarks.put("files", quick -> FilesBench.run(distribution, quick));
    benchmarks.put("throughput", quick -> ThroughputBench.run(cluster(), quick));
    benchmarks.put(
        "moves", quick -> MigrationBench.run(cluster(), distribution, quick, migrationsMax));
    benchmarks.put("live", quick -> LiveBench.run(cluster(), distribution, quick, migrationsMax));
    benchmarks.put("list", quick -> ListBench.run(cluster(), quick));
    benchmarks.put("history", quick -> HistoryBench.run(distribution, quick));
    benchmarks.put("slurm", quick -> SlurmBench.run(cluster(), distribution, quick));
    benchmarks.put("balance", quick -> BalanceBench.run(distribution, quick));
    return benchmarks;
  }

  private BenchCluster cluster() throws IOException {
    if (cluster == null) {
      cluster = new BenchCluster(distribution, 3);
    }
    return cluster;
  }

  private static void printHeader() {
    System.out.printf(
        "%-11s %-40s %10s %-4s %-8s %s%n", "BENCH", "FIGURE", "VALUE", "", "AIM", "SAMPLES");
  }

  private static void print(BenchResult result) {
    System.out.printf(
        Locale.ROOT,
        "%-11s %-40s %10s %-4s %-8s %d%s%n",
        result.bench(),
        result.name(),
        result.isAbsent() ? "absent" : String.format(Locale.ROOT, "%.2f", result.value()),
        result.unit(),
        result.aim() == null ? "" : result.aim(),
        result.samples(),
        result.meetsTarget() ? "" : "  missed");
  }

  private static void writeJson(Path outputDirectory, List<BenchResult> results, boolean quick)
      throws IOException {
    Map<String, Object> report = new LinkedHashMap<>();
    report.put("at", Instant.now().toString());
    report.put("quick", quick);
    report.put("cores", Runtime.getRuntime().availableProcessors());
    report.put("load_average", Files.readString(Path.of("/proc/loadavg")).split(" ")[0]);
    report.put("figures", results);
    Files.createDirectories(outputDirectory);
    Path file = outputDirectory.resolve("bench.json");
    Files.writeString(
        file,
        Json.MAPPER.writer().with(SerializationFeature.INDENT_OUTPUT).writeValueAsString(report));
    System.out.println("also as JSON: " + file);
  }
}
