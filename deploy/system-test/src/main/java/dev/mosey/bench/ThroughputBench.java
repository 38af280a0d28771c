package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.DoubleSupplier;

/**
 * Measures the throughput of no-op commands, as one array and as individual jobs, on new and on
 * warm daemons. The baselines, in interleaved runs, are {@code xargs -P2}, task-spooler and GNU
 * parallel. One node matches their two slots; three nodes add the cost of coordination.
 */
final class ThroughputBench {
  private static final String NAME = "throughput";
  private static final int COLD_ROUNDS = 3;
  private static final int WARMUP_ROUNDS = 2;
  private static final int ROUNDS = 5;
  private static final int ARRAY_SIZE = 2000;
  private static final int CLIENTS = 8;

  private final BenchReport report;
  private final int taskCount;
  private final String prefix;
  private BenchCluster cluster;
  private int nextSocketId;

  private ThroughputBench(BenchReport report, int taskCount, String prefix) {
    this.report = report;
    this.taskCount = taskCount;
    this.prefix = prefix;
  }

  private interface Runner {
    /** Runs {@code count} no-op commands and waits for them. */
    void run(int count) throws Exception;
  }

  /** One way to run the commands, with its samples. */
  private record Variant(
      String name,
      Runner runner,
      int count,
      DoubleSupplier cpuClock,
      Measurements rates,
      Measurements cpuTimes) {
    Variant(String name, Runner runner, int count, DoubleSupplier cpuClock) {
      this(name, runner, count, cpuClock, new Measurements(), new Measurements());
    }

    void sample() throws Exception {
      double cpuBefore = cpuClock.getAsDouble();
      long startNanos = System.nanoTime();
      runner.run(count);
      rates.add(count * 1e9 / (System.nanoTime() - startNanos));
      cpuTimes.add((cpuClock.getAsDouble() - cpuBefore) / count);
    }
  }

  static void run(Path distribution, boolean quick, BenchReport report) throws Exception {
    new HomeThroughputBench(report, quick).run(distribution);
    for (int nodeCount : List.of(1, 3)) {
      ThroughputBench bench =
          new ThroughputBench(
              report, quick ? ARRAY_SIZE / 10 : ARRAY_SIZE, nodeCount == 1 ? "one node: " : "");
      bench.measure(distribution, nodeCount, quick);
    }
  }

  /** Starts a cluster for each cold sample, and keeps the last one for the warm samples. */
  private void measure(Path distribution, int nodeCount, boolean quick) throws Exception {
    Variant array =
        new Variant(
            "cold array", count -> cluster.runNoOpArray(count), taskCount, this::clusterCpuMillis);
    Variant xargs = xargs();
    int rounds = quick ? 1 : COLD_ROUNDS;
    for (int round = 1; round <= rounds; round++) {
      report.step(prefix + "cold round", round, rounds);
      try (BenchCluster newCluster = new BenchCluster(distribution, nodeCount)) {
        cluster = newCluster;
        array.sample();
        xargs.sample();
        if (round == rounds) {
          reportMedians(array);
          reportRatio("cold array, rate", array.rates, xargs.rates, "> 0.7");
          measureWarm(quick ? 0 : WARMUP_ROUNDS, quick ? 1 : ROUNDS);
        }
      }
    }
  }

  private void measureWarm(int warmupRounds, int rounds) throws Exception {
    Variant array =
        new Variant("one array", cluster::runNoOpArray, taskCount, this::clusterCpuMillis);
    Variant jobs =
        new Variant("one by one", this::runIndividualJobs, taskCount / 2, this::clusterCpuMillis);
    Variant xargs = xargs();
    List<Variant> variants = new ArrayList<>(List.of(array, xargs, jobs));
    // The jobs of task-spooler detach from their parent, so their CPU time cannot be counted.
    addIfInstalled(
        variants,
        "tsp",
        new Variant(
            "baseline: task-spooler", this::runTaskSpooler, taskCount / 10, () -> Double.NaN));
    addIfInstalled(
        variants,
        "parallel",
        new Variant(
            "baseline: GNU parallel",
            count -> runForEachLine(count, "parallel", "--plain", "-j2", "/bin/true"),
            taskCount / 4,
            ProcessUsage::reapedChildrenCpuMillis));
    for (int round = 1; round <= warmupRounds; round++) {
      report.step(prefix + "warm-up round", round, warmupRounds);
      cluster.runNoOpArray(array.count);
      runIndividualJobs(jobs.count);
    }
    for (int round = 1; round <= rounds; round++) {
      report.step(prefix + "warm round", round, rounds);
      for (Variant variant : variants) {
        variant.sample();
      }
    }
    variants.forEach(this::reportMedians);
    reportRatio("one array, rate", array.rates, xargs.rates, "> 0.85");
    reportRatio("one array, CPU time", array.cpuTimes, xargs.cpuTimes, "< 1.3");
  }

  private Variant xargs() {
    return new Variant(
        "baseline: xargs -P2",
        count -> runForEachLine(count, "xargs", "-P2", "-n1", "/bin/true"),
        taskCount,
        ProcessUsage::reapedChildrenCpuMillis);
  }

  private void addIfInstalled(List<Variant> variants, String program, Variant variant) {
    if (isOnPath(program)) {
      variants.add(variant);
    } else {
      report.add(BenchResult.absent(NAME, prefix + variant.name + " (not installed)"));
    }
  }

  private void reportMedians(Variant variant) {
    String name = prefix + variant.name;
    int samples = variant.rates.count();
    report.add(new BenchResult(NAME, name, variant.rates.median(), "/s", samples));
    report.add(
        new BenchResult(NAME, name + ", CPU per job", variant.cpuTimes.median(), "ms", samples));
  }

  private void reportRatio(String name, Measurements mosey, Measurements xargs, String target) {
    double ratio = mosey.median() / xargs.median();
    report.add(
        new BenchResult(NAME, prefix + name + " / xargs", ratio, "x", target, mosey.count()));
  }

  private double clusterCpuMillis() {
    return ProcessUsage.cpuMillis(cluster.daemons());
  }

  private void runIndividualJobs(int count) throws Exception {
    List<Future<String>> ids = new ArrayList<>();
    try (ExecutorService clients = Executors.newFixedThreadPool(CLIENTS)) {
      for (int i = 0; i < count; i++) {
        String node = cluster.nodeNames().get(i % cluster.nodeNames().size());
        ids.add(
            clients.submit(
                () ->
                    cluster
                        .post(node, "jobs", Map.of("command", List.of("true"), "cwd", "/"))
                        .path("id")
                        .asText()));
      }
    }
    for (Future<String> future : ids) {
      String id = future.get();
      String home = id.substring(0, id.indexOf('.'));
      cluster.await(id, () -> cluster.get(home, "jobs/" + id).hasNonNull("ended"));
    }
  }

  static void runForEachLine(int count, String... command)
      throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command).start();
    try (OutputStream in = process.getOutputStream()) {
      in.write("x\n".repeat(count).getBytes(StandardCharsets.US_ASCII));
    }
    if (process.waitFor() != 0) {
      throw new TestbedException(command[0] + " failed");
    }
  }

  private void runTaskSpooler(int count) throws IOException, InterruptedException {
    Path socket = cluster.directory().resolve("tsp-" + nextSocketId++);
    String script =
        "tsp -S 2; i=0; while [ $i -lt %d ]; do tsp -n true >/dev/null; i=$((i+1)); done;"
            + " tsp -w; tsp -K";
    script = script.formatted(count);
    ProcessBuilder builder = new ProcessBuilder("sh", "-c", script);
    builder.environment().put("TS_SOCKET", socket.toString());
    builder.redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD);
    builder.start().waitFor();
  }

  private static boolean isOnPath(String program) {
    return List.of(System.getenv("PATH").split(":")).stream()
        .anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
  }
}
