package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Measures the start latency of a single command on an idle cluster, from the daemon's acceptance
 * to the time that the command itself reads from the clock.
 */
final class StartBench {
  private static final int SAMPLES = 200;
  private static final int QUICK_SAMPLES = 20;
  private static final int WARMUP_RUNS = 100;
  private static final int QUICK_WARMUP_RUNS = 10;
  private static final List<String> COMMAND = List.of("/bin/date", "+%s%N");

  private StartBench() {}

  static List<BenchResult> run(BenchCluster cluster, boolean quick) throws IOException {
    int warmupRuns = quick ? QUICK_WARMUP_RUNS : WARMUP_RUNS;
    int totalRuns = warmupRuns + (quick ? QUICK_SAMPLES : SAMPLES);
    Measurements daemonLatencies = new Measurements();
    Measurements totalLatencies = new Measurements();
    Measurements baseline = new Measurements();
    for (int i = 0; i < totalRuns; i++) {
      StartTimes times = measureStart(cluster, /* moveMode= */ null);
      double spawnedAt = nowMillis();
      double directMillis = Long.parseLong(runDirectly()) / 1e6 - spawnedAt;
      if (i >= warmupRuns) {
        daemonLatencies.add(times.startedAt - times.acceptedAt);
        totalLatencies.add(times.startedAt - times.requestedAt);
        baseline.add(directMillis);
      }
    }
    return List.of(
        new BenchResult(
            "start",
            "submit to start in the daemon, p50",
            daemonLatencies.median(),
            "ms",
            "< 10",
            daemonLatencies.count()),
        new BenchResult(
            "start",
            "the same, p95",
            daemonLatencies.quantile(0.95),
            "ms",
            daemonLatencies.count()),
        new BenchResult(
            "start",
            "with the HTTP request, p50",
            totalLatencies.median(),
            "ms",
            totalLatencies.count()),
        new BenchResult(
            "start",
            "floor: ProcessBuilder alone, p50",
            baseline.median(),
            "ms",
            baseline.count()));
  }

  /** The times at which a command was requested, accepted and started, in epoch milliseconds. */
  record StartTimes(double requestedAt, double acceptedAt, double startedAt) {}

  /**
   * Runs one command with the given migration mode, or null for the default, and waits for it to
   * finish.
   */
  static StartTimes measureStart(BenchCluster cluster, String moveMode) {
    double requestedAt = nowMillis();
    Map<String, Object> request = new HashMap<>(Map.of("command", COMMAND, "cwd", "/"));
    if (moveMode != null) {
      request.put("move", moveMode);
    }
    String id = cluster.post("alpha", "jobs", request).path("id").asText();
    JsonNode[] job = new JsonNode[1];
    cluster.await(
        id,
        () -> {
          job[0] = cluster.get("alpha", "jobs/" + id);
          return job[0].hasNonNull("ended");
        });
    double startedAt = Long.parseLong(cluster.shell.run("mosq", "logs", id).strip()) / 1e6;
    // Recorded times are truncated to milliseconds, so add the mean error.
    double acceptedAt = Instant.parse(job[0].path("submitted").asText()).toEpochMilli() + 0.5;
    return new StartTimes(requestedAt, acceptedAt, startedAt);
  }

  private static double nowMillis() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1e3 + now.getNano() / 1e6;
  }

  private static String runDirectly() throws IOException {
    Process process = new ProcessBuilder(COMMAND).start();
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
  }
}
