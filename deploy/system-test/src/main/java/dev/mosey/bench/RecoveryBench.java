package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.NullMarked;

/** Times how soon a task runs again after its host is killed. The floor is the task's lease. */
@NullMarked
final class RecoveryBench {
  private static final int LEASE_SECONDS = 10;
  private static final int MARGIN_SECONDS = 3;

  private RecoveryBench() {}

  static void run(Path distribution, boolean quick, BenchReport report) throws IOException {
    int rounds = quick ? 1 : 5;
    Measurements seconds = new Measurements();
    for (int round = 1; round <= rounds; round++) {
      report.step("killing a host, round", round, rounds);
      try (BenchCluster cluster = new BenchCluster(distribution, 3)) {
        seconds.add(measure(cluster));
      }
    }
    double longest = seconds.quantile(1);
    String aim = "< " + (LEASE_SECONDS + MARGIN_SECONDS);
    report.addAll(
        List.of(
            new BenchResult("recovery", "from kill -9 to restart", seconds.median(), "s", rounds),
            new BenchResult("recovery", "the longest of these", longest, "s", aim, rounds),
            new BenchResult(
                "recovery", "the longest, in leases", longest / LEASE_SECONDS, "x", rounds)));
  }

  private static double measure(BenchCluster cluster) {
    Map<String, Object> job =
        Map.of(
            "command",
            List.of("sleep", "600"),
            "cwd",
            "/",
            "move",
            "restart",
            "not",
            List.of("alpha"),
            "lease_seconds",
            LEASE_SECONDS);
    String path = "jobs/" + cluster.post("alpha", "jobs", job).path("id").asText();
    cluster.await("the task to start", () -> isRunning(cluster.get("alpha", path), 1));
    String host = cluster.get("alpha", path).path("host").asText();
    ProcessHandle daemon = cluster.daemons().get(cluster.nodeNames().indexOf(host));
    long startNanos = System.nanoTime();
    daemon.destroyForcibly();
    cluster.await("the task to restart", () -> isRunning(cluster.get("alpha", path), 2));
    return (System.nanoTime() - startNanos) / 1e9;
  }

  private static boolean isRunning(JsonNode job, int attemptMin) {
    return job.path("state").asText().equals("running")
        && job.path("incarnation").asInt() >= attemptMin;
  }
}
