package dev.mosey.bench;

import dev.mosey.demo.DemoFailure;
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

/**
 * Measures the throughput of no-op commands on three nodes, both as one array and as individual
 * jobs. The baselines, in interleaved runs, are {@code xargs -P2} and task-spooler if installed.
 */
final class ThroughputBench {
  private static final int ROUNDS = 5;
  private static final int ARRAY_SIZE = 2000;
  private static final int CLIENTS = 8;

  private final BenchCluster cluster;
  private final int taskCount;
  private int nextSocketId;

  private ThroughputBench(BenchCluster cluster, int taskCount) {
    this.cluster = cluster;
    this.taskCount = taskCount;
  }

  private interface Runner {
    /** Runs {@code count} no-op commands and waits for them. */
    void run(int count) throws Exception;
  }

  private record Variant(
      String name, Runner runner, int count, String rateTarget, String cpuTarget) {
    /** Creates a variant without targets. */
    Variant(String name, Runner runner, int count) {
      this(name, runner, count, /* rateTarget= */ null, /* cpuTarget= */ null);
    }
  }

  static List<BenchResult> run(BenchCluster cluster, boolean quick) throws Exception {
    ThroughputBench bench = new ThroughputBench(cluster, quick ? ARRAY_SIZE / 10 : ARRAY_SIZE);
    return bench.measure(quick ? 1 : ROUNDS);
  }

  private List<BenchResult> measure(int rounds) throws Exception {
    List<Variant> variants = new ArrayList<>();
    variants.add(new Variant("one array", this::runArray, taskCount, "> 500", "< 4"));
    variants.add(new Variant("one by one", this::runIndividualJobs, taskCount / 2));
    variants.add(new Variant("baseline: xargs -P2", this::runXargs, taskCount));
    if (isOnPath("tsp")) {
      variants.add(new Variant("baseline: task-spooler", this::runTaskSpooler, taskCount / 10));
    }
    for (Variant variant : variants) {
      variant.runner.run(variant.count);
    }
    List<Measurements> rates = new ArrayList<>();
    List<Measurements> cpuTimes = new ArrayList<>();
    variants.forEach(
        variant -> {
          rates.add(new Measurements());
          cpuTimes.add(new Measurements());
        });
    for (int round = 0; round < rounds; round++) {
      for (int i = 0; i < variants.size(); i++) {
        Variant variant = variants.get(i);
        double cpuBefore = cpuMillis();
        long startNanos = System.nanoTime();
        variant.runner.run(variant.count);
        rates.get(i).add(variant.count * 1e9 / (System.nanoTime() - startNanos));
        cpuTimes.get(i).add((cpuMillis() - cpuBefore) / variant.count);
      }
    }
    List<BenchResult> results = new ArrayList<>();
    for (int i = 0; i < variants.size(); i++) {
      Variant variant = variants.get(i);
      results.add(
          new BenchResult(
              "throughput", variant.name, rates.get(i).median(), "/s", variant.rateTarget, rounds));
      results.add(
          new BenchResult(
              "throughput",
              variant.name + ", CPU per job",
              cpuTimes.get(i).median(),
              "ms",
              variant.cpuTarget,
              rounds));
    }
    return results;
  }

  /** Returns the CPU time of the daemons' process trees and of this JVM's reaped children. */
  private double cpuMillis() throws IOException {
    String stat = Files.readString(Path.of("/proc/self/stat"));
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
    double childrenMillis = (Long.parseLong(fields[13]) + Long.parseLong(fields[14])) * 10.0;
    return ProcessUsage.cpuMillis(cluster.daemons()) + childrenMillis;
  }

  private void runArray(int count) {
    String id =
        submit("alpha", Map.of("command", List.of("true"), "cwd", "/", "array", "1-" + count));
    cluster.await(id, () -> cluster.get("alpha", "jobs/" + id).hasNonNull("ended"));
    long doneCount = cluster.get("alpha", "jobs/" + id).path("tasks").path("done").asLong();
    if (doneCount != count) {
      throw new DemoFailure(doneCount + " of " + count + " tasks were done");
    }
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

  private String submit(String node, Map<String, Object> job) {
    return cluster.post(node, "jobs", job).path("id").asText();
  }

  private void runXargs(int count) throws IOException, InterruptedException {
    Process process = new ProcessBuilder("xargs", "-P2", "-n1", "/bin/true").start();
    try (OutputStream in = process.getOutputStream()) {
      in.write("x\n".repeat(count).getBytes(StandardCharsets.US_ASCII));
    }
    if (process.waitFor() != 0) {
      throw new DemoFailure("xargs failed");
    }
  }

  /** Starts a new task-spooler server for each run, so that its CPU time can be counted. */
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
