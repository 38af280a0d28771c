package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * Measures the start latency of a single command on an idle cluster, from the daemon's acceptance
 * to the time that the command itself reads from the clock.
 */
final class StartBench {
  private static final int COUNT = 200;
  private static final int QUICK = 20;
  private static final int WARMING = 100;
  private static final int QUICK_WARMING = 10;
  private static final List<String> COMMAND = List.of("/bin/date", "+%s%N");

  private StartBench() {}

  static List<BenchResult> run(BenchCluster cluster, boolean quick) throws IOException {
    int warming = quick ? QUICK_WARMING : WARMING;
    int all = warming + (quick ? QUICK : COUNT);
    Measurements inside = new Measurements();
    Measurements whole = new Measurements();
    Measurements floor = new Measurements();
    for (int i = 0; i < all; i++) {
      Start start = one(cluster, "never");
      double before = nowMillis();
      double alone = Long.parseLong(ran()) / 1e6 - before;
      if (i >= warming) {
        inside.add(start.began - start.taken);
        whole.add(start.began - start.asked);
        floor.add(alone);
      }
    }
    return List.of(
        new BenchResult(
            "start",
            "submit to start in the daemon, p50",
            inside.median(),
            "ms",
            "< 10",
            inside.count()),
        new BenchResult(
            "start", "the same, p95", inside.quantile(0.95), "ms", null, inside.count()),
        new BenchResult(
            "start", "with the HTTP request, p50", whole.median(), "ms", null, whole.count()),
        new BenchResult(
            "start",
            "floor: ProcessBuilder alone, p50",
            floor.median(),
            "ms",
            null,
            floor.count()));
  }

  /** The times at which a command was requested, accepted and started, in epoch milliseconds. */
  record Start(double asked, double taken, double began) {}

  /** Runs one command with the given migration mode and waits for it to finish. */
  static Start one(BenchCluster cluster, String move) {
    double asked = nowMillis();
    Map<String, Object> wish = Map.of("command", COMMAND, "cwd", "/", "move", move);
    String id = cluster.post("alpha", "jobs", wish).path("id").asText();
    JsonNode[] job = new JsonNode[1];
    cluster.await(
        id,
        () -> {
          job[0] = cluster.get("alpha", "jobs/" + id);
          return job[0].hasNonNull("ended");
        });
    double began = Long.parseLong(cluster.shell.run("mosq", "logs", id).strip()) / 1e6;
    // Recorded times are truncated to milliseconds, so add the mean error.
    double taken = Instant.parse(job[0].path("submitted").asText()).toEpochMilli() + 0.5;
    return new Start(asked, taken, began);
  }

  private static double nowMillis() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1e3 + now.getNano() / 1e6;
  }

  private static String ran() throws IOException {
    Process process = new ProcessBuilder(COMMAND).start();
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
  }
}
