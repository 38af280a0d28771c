package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Times listings, lookups and a restart with a thousand finished tasks, and again with a million.
 */
final class HistoryBench {
  private static final String RESTART = "start after kill -9, ";
  private static final int SMALL_TASKS = 1000;
  private static final int ARRAYS = 10;

  /**
   * Keeps the total just below the default {@code history-max}, so the oldest job is not pruned.
   */
  private static final int ARRAY_TASKS = 99_890;

  private HistoryBench() {}

  static void run(Path distribution, boolean quick, BenchReport report) throws IOException {
    int rounds = quick ? 3 : 40;
    int arrayTasks = quick ? 500 : ARRAY_TASKS;
    try (BenchCluster cluster = new BenchCluster(distribution, 1)) {
      JsonNode oldest =
          cluster.post(
              "alpha", "jobs", Map.of("command", List.of("false"), "cwd", "/", "name", "oldest"));
      awaitHistory(cluster, oldest.path("id").asText());
      Map<String, Runnable> queries =
          queries(cluster, distribution.resolve("share/slurm/bin"), oldest);
      for (int i = 0; i < ARRAYS; i++) {
        addCancelledArray(cluster, SMALL_TASKS / ARRAYS);
      }
      double smallRestartSeconds = cluster.measureRestart();
      report.add(
          new BenchResult(
              "history", RESTART + SMALL_TASKS + " tasks", smallRestartSeconds, "s", 1));
      medians(queries, rounds); // Warms up the node and the tools.
      Map<String, Double> small = medians(queries, rounds);
      small.forEach((name, millis) ->
          report.add(
              new BenchResult(
                  "history", name + ", " + SMALL_TASKS + " tasks", millis, "ms", rounds)));
      for (int i = 0; i < ARRAYS; i++) {
        report.step("filling the history, array", i + 1, ARRAYS);
        addCancelledArray(cluster, arrayTasks);
      }
      Map<String, Double> large = medians(queries, rounds);
      String largeTasks = (SMALL_TASKS + ARRAYS * arrayTasks) + " tasks";
      for (String name : queries.keySet()) {
        report.add(
            new BenchResult(
                "history",
                name + ", " + largeTasks,
                large.get(name),
                "ms",
                "< " + Math.round(1.5 * small.get(name) + 2),
                rounds));
      }
      report.add(
          new BenchResult(
              "history", RESTART + largeTasks, cluster.measureRestart(), "s", "< 10", 1));
    }
  }

  private static Map<String, Runnable> queries(
      BenchCluster cluster, Path slurmBin, JsonNode oldest) {
    String id = oldest.path("id").asText();
    String number = oldest.path("number").asText();
    String sacct = slurmBin.resolve("sacct").toString();
    Shell shell = cluster.shell;
    Map<String, Runnable> queries = new LinkedHashMap<>();
    queries.put("mosq show ID", () -> shell.run("mosq", "show", id));
    queries.put("mosq show NAME", () -> shell.run("mosq", "show", "oldest"));
    queries.put("mosq history --limit 3", () -> shell.run("mosq", "history", "--limit", "3"));
    queries.put("mosq", () -> shell.run("mosq"));
    queries.put("squeue", () -> shell.run(slurmBin.resolve("squeue").toString()));
    queries.put("sacct -j NUMBER", () -> shell.run(sacct, "-j", number));
    queries.put("sacct --name", () -> shell.run(sacct, "--name", "oldest"));
    queries.put("GET history", () -> cluster.get("alpha", "history?brief=true"));
    queries.put("GET failed tasks", () -> cluster.get("alpha", "jobs?elements=true&state=failed"));
    return queries;
  }

  private static Map<String, Double> medians(Map<String, Runnable> queries, int rounds) {
    Map<String, Double> medians = new HashMap<>();
    queries.forEach((name, query) -> {
      Measurements latencies = new Measurements();
      for (int round = 0; round < rounds; round++) {
        long startNanos = System.nanoTime();
        query.run();
        latencies.add((System.nanoTime() - startNanos) / 1e6);
      }
      medians.put(name, latencies.median());
    });
    return medians;
  }

  private static void addCancelledArray(BenchCluster cluster, int tasks) {
    String id =
        cluster
            .post(
                "alpha",
                "jobs",
                Map.of("command", List.of("true"), "cwd", "/", "hold", true, "array", "1-" + tasks))
            .path("id")
            .asText();
    cluster.post("alpha", "jobs/" + id + "/cancel", Map.of());
    awaitHistory(cluster, id);
  }

  /** Waiting for an array includes the writing of its rows. */
  private static void awaitHistory(BenchCluster cluster, String id) {
    cluster.get("alpha", "jobs/" + id + "/wait?timeout=60");
  }
}
