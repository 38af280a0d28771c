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
  private static final int LENGTH = 2_000;
  private static final int STARTS = 3;

  private BacklogBench() {}

  static List<BenchResult> run(Path distribution, boolean quick) throws Exception {
    int jobs = quick ? QUICK_JOBS : JOBS;
    try (BenchCluster one = new BenchCluster(distribution, 1)) {
      fill(one, jobs);
      double filled = ProcessUsage.residentMebibytes(one.daemons());
      Measurements starts = new Measurements();
      Measurements resident = new Measurements();
      for (int i = 0; i < STARTS; i++) {
        ProcessHandle daemon = one.daemons().getFirst();
        daemon.destroyForcibly();
        one.await("the daemon to exit", () -> !daemon.isAlive());
        long begun = System.nanoTime();
        one.shell.run("mosixd", "start");
        starts.add((System.nanoTime() - begun) / 1e9);
        resident.add(ProcessUsage.residentMebibytes(one.daemons()));
      }
      if (!one.get("alpha", "jobs/alpha." + jobs).path("state").asText().equals("held")) {
        throw new DemoFailure("the last job is no longer held");
      }
      String many = "%,d jobs".formatted(jobs);
      return List.of(
          new BenchResult("backlog", "resident after submitting " + many, filled, "MiB", null, 1),
          new BenchResult("backlog", "start after kill -9", starts.median(), "s", "< 7", STARTS),
          new BenchResult(
              "backlog", "resident after the restart", resident.median(), "MiB", "< 1024", STARTS));
    }
  }

  private static void fill(BenchCluster one, int jobs) throws Exception {
    Callable<Void> client =
        () -> {
          byte[] word = new byte[LENGTH / 2];
          for (int i = 0; i < jobs / CLIENTS; i++) {
            // Use unique commands, because the journal would deduplicate identical ones.
            ThreadLocalRandom.current().nextBytes(word);
            List<String> command = List.of("echo", HexFormat.of().formatHex(word));
            one.post("alpha", "jobs", Map.of("command", command, "cwd", "/", "hold", true));
          }
          return null;
        };
    try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
      for (Future<Void> each : threads.invokeAll(Collections.nCopies(CLIENTS, client))) {
        each.get();
      }
    }
  }
}
