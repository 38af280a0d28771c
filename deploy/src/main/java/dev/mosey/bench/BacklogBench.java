package dev.mosey.bench;

import dev.mosey.demo.DemoFailure;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Fills a daemon's queue to its limit with 2 KB jobs, then measures its memory use and its restart
 * time after kill -9.
 */
final class BacklogBench {
  private static final int JOBS = 200_000;
  private static final int QUICK_JOBS = 2_000;
  private static final int CLIENTS = 40;
  private static final int ARGUMENT_LENGTH = 2_000;
  private static final int RESTARTS = 3;

  private BacklogBench() {}

  static List<BenchResult> run(Path distribution, boolean quick) throws Exception {
    int jobs = quick ? QUICK_JOBS : JOBS;
    try (BenchCluster cluster = new BenchCluster(distribution, 1)) {
      fillQueue(cluster, jobs);
      double filledMebibytes = ProcessUsage.residentMebibytes(cluster.daemons());
      Measurements restartSeconds = new Measurements();
      Measurements residentMebibytes = new Measurements();
      for (int i = 0; i < RESTARTS; i++) {
        ProcessHandle daemon = cluster.daemons().getFirst();
        daemon.destroyForcibly();
        cluster.await("the daemon to exit", () -> !daemon.isAlive());
        long startNanos = System.nanoTime();
        cluster.shell.run("mosixd", "start");
        restartSeconds.add((System.nanoTime() - startNanos) / 1e9);
        residentMebibytes.add(ProcessUsage.residentMebibytes(cluster.daemons()));
      }
      if (!cluster.get("alpha", "jobs/alpha." + jobs).path("state").asText().equals("held")) {
        throw new DemoFailure("the last job is no longer held");
      }
      String jobsLabel = "%,d jobs".formatted(jobs);
      return List.of(
          new BenchResult(
              "backlog", "resident after submitting " + jobsLabel, filledMebibytes, "MiB", 1),
          new BenchResult(
              "backlog", "start after kill -9", restartSeconds.median(), "s", "< 7", RESTARTS),
          new BenchResult(
              "backlog",
              "resident after the restart",
              residentMebibytes.median(),
              "MiB",
              "< 1024",
              RESTARTS));
    }
  }

  private static void fillQueue(BenchCluster cluster, int jobs) throws Exception {
    Callable<Void> client =
        () -> {
          byte[] randomBytes = new byte[ARGUMENT_LENGTH / 2];
          for (int i = 0; i < jobs / CLIENTS; i++) {
            // Use unique commands, because the journal would deduplicate identical ones.
            ThreadLocalRandom.current().nextBytes(randomBytes);
            List<String> command = List.of("echo", HexFormat.of().formatHex(randomBytes));
            cluster.post("alpha", "jobs", Map.of("command", command, "cwd", "/", "hold", true));
          }
          return null;
        };
    try (ExecutorService executor = Executors.newFixedThreadPool(CLIENTS)) {
      for (Future<Void> future : executor.invokeAll(Collections.nCopies(CLIENTS, client))) {
        future.get();
      }
    }
  }
}
