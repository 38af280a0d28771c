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
  private interface Measurement {
    List<BenchResult> run(boolean quick) throws Exception;
  }

  private final Path distribution;
  private final Path output;

  /** The three-node cluster shared by the benchmarks, or null until first used. */
  private BenchCluster cluster;

  private int moves = Integer.MAX_VALUE;

  private Bench(Path distribution, Path output) {
    this.distribution = distribution;
    this.output = output;
  }

  /** {@code Bench DISTRIBUTION OUTPUT-FOLDER [--quick] [--moves=N] [NAME...]}. */
  public static void main(String[] arguments) throws IOException {
    Bench bench =
        new Bench(Path.of(arguments[0]).toAbsolutePath(), Path.of(arguments[1]).toAbsolutePath());
    Map<String, Measurement> all = bench.all();
    List<String> names = new ArrayList<>(Arrays.asList(arguments).subList(2, arguments.length));
    boolean quick = names.removeIf("--quick"::equals);
    for (String word : List.copyOf(names)) {
      if (word.matches("--moves=[1-9]\\d{0,5}")) {
        bench.moves = Integer.parseInt(word.substring("--moves=".length()));
        names.remove(word);
      }
    }
    for (String name : names) {
      if (!all.containsKey(name)) {
        System.err.println("bench: no benchmark is named " + name);
        System.err.println("hint: " + String.join(", ", all.keySet()) + ", --quick, --moves=N");
        System.exit(2);
      }
    }
    System.exit(bench.measure(all, names.isEmpty() ? all.keySet() : names, quick) ? 0 : 1);
  }

  /** Runs the named benchmarks and returns true if all of them completed. */
  private boolean measure(Map<String, Measurement> all, Collection<String> names, boolean quick)
      throws IOException {
    List<BenchResult> figures = new ArrayList<>();
    boolean complete = true;
    head();
    try {
      for (String name : names) {
        try {
          List<BenchResult> some = all.get(name).run(quick);
          some.forEach(Bench::print);
          figures.addAll(some);
        } catch (DemoFailure failed) {
          System.err.println("bench: " + name + ": " + failed.getMessage());
          complete = false;
        } catch (Exception fault) {
          System.err.println("bench: " + name + ": " + fault);
          complete = false;
        }
      }
    } finally {
      if (cluster != null) {
        cluster.close();
      }
    }
    write(output, figures, quick);
    return complete;
  }

  private Map<String, Measurement> all() {
    Map<String, Measurement> all = new LinkedHashMap<>();
    all.put("spawn", SpawnBench::run);
    all.put("home", quick -> HomeBench.run(output, quick));
    all.put("size", quick -> SizeBench.run(output, quick));
    all.put("backlog", quick -> BacklogBench.run(distribution, quick));
    all.put("crowd", quick -> ClusterFormationBench.run(distribution, quick));
    all.put("idle", quick -> IdleBench.run(cluster(), quick));
    all.put("start", quick -> StartBench.run(cluster(), quick));
    all.put("typed", quick -> CommandLatencyBench.run(cluster(), quick));
    all.put("pipe", quick -> PipeBench.run(distribution, quick));
    all.put("files", quick -> FilesBench.run(distribution, quick));
    all.put("throughput", quick -> ThroughputBench.run(cluster(), quick));
    all.put("moves", quick -> MigrationBench.run(cluster(), distribution, quick, moves));
    all.put("live", quick -> LiveBench.run(cluster(), distribution, quick, moves));
    all.put("list", quick -> ListBench.run(cluster(), quick));
    all.put("slurm", quick -> SlurmBench.run(cluster(), distribution, quick));
    all.put("balance", quick -> BalanceBench.run(distribution, quick));
    return all;
  }

  private BenchCluster cluster() throws IOException {
    if (cluster == null) {
      cluster = new BenchCluster(distribution, 3);
    }
    return cluster;
  }

  private static void head() {
    System.out.printf(
        "%-11s %-40s %10s %-4s %-8s %s%n", "BENCH", "FIGURE", "VALUE", "", "AIM", "SAMPLES");
  }

  private static void print(BenchResult figure) {
    System.out.printf(
        Locale.ROOT,
        "%-11s %-40s %10s %-4s %-8s %d%s%n",
        figure.bench(),
        figure.name(),
        figure.isAbsent() ? "absent" : String.format(Locale.ROOT, "%.2f", figure.value()),
        figure.unit(),
        figure.aim() == null ? "" : figure.aim(),
        figure.samples(),
        figure.met() ? "" : "  missed");
  }

  private static void write(Path output, List<BenchResult> figures, boolean quick)
      throws IOException {
    Map<String, Object> result = new LinkedHashMap<>();
    result.put("at", Instant.now().toString());
    result.put("quick", quick);
    result.put("cores", Runtime.getRuntime().availableProcessors());
    result.put("load_average", Files.readString(Path.of("/proc/loadavg")).split(" ")[0]);
    result.put("figures", figures);
    Files.createDirectories(output);
    Path file = output.resolve("bench.json");
    Files.writeString(
        file,
        Json.MAPPER.writer().with(SerializationFeature.INDENT_OUTPUT).writeValueAsString(result));
    System.out.println("also as JSON: " + file);
  }
}
