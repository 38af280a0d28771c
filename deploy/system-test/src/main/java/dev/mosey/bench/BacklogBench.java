package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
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
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAccumulator;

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

  static void run(Path distribution, boolean quick, BenchReport report) throws Exception {
    int jobs = quick ? QUICK_JOBS : JOBS;
    try (BenchCluster cluster = new BenchCluster(distribution, 1)) {
      fillQueue(cluster, jobs, report);
      double filledMebibytes = ProcessUsage.residentMebibytes(cluster.daemons());
      report.add(
          new BenchResult(
              "backlog",
              "resident after submitting %,d jobs".formatted(jobs),
              filledMebibytes,
              "MiB",
              1));
      Measurements restartSeconds = new Measurements();
      Measurements residentMebibytes = new Measurements();
      for (int i = 0; i < RESTARTS; i++) {
        report.step("restart", i + 1, RESTARTS);
        restartSeconds.add(cluster.measureRestart());
        residentMebibytes.add(ProcessUsage.residentMebibytes(cluster.daemons()));
      }
      if (!cluster.get("alpha", "jobs/alpha." + jobs).path("state").asText().equals("held")) {
        throw new TestbedException("the last job is no longer held");
      }
      report.add(
          new BenchResult(
              "backlog", "start after kill -9", restartSeconds.median(), "s", "< 7", RESTARTS));
      report.add(
          new BenchResult(
              "backlog",
              "resident after the restart",
              residentMebibytes.median(),
              "MiB",
              "< 1024",
              RESTARTS));
    }
  }

  private static void fillQueue(BenchCluster cluster, int jobs, BenchReport report)
      throws Exception {
    AtomicInteger submitted = new AtomicInteger();
    LongAccumulator slowestNanos = new LongAccumulator(Math::max, 0);
    Callable<Void> client =
        () -> {
          byte[] randomBytes = new byte[ARGUMENT_LENGTH / 2];
          for (int i = 0; i < jobs / CLIENTS; i++) {
            // Use unique commands, because the journal would deduplicate identical ones.
            ThreadLocalRandom.current().nextBytes(randomBytes);
            List<String> command = List.of("echo", HexFormat.of().formatHex(randomBytes));
            long startNanos = System.nanoTime();
            cluster.post("alpha", "jobs", Map.of("command", command, "cwd", "/", "hold", true));
            slowestNanos.accumulate(System.nanoTime() - startNanos);
            report.step("job", submitted.incrementAndGet(), jobs);
          }
          return null;
        };
    try (ExecutorService executor = Executors.newFixedThreadPool(CLIENTS)) {
      for (Future<Void> future : executor.invokeAll(Collections.nCopies(CLIENTS, client))) {
        future.get();
      }
    }
    report.add(
        new BenchResult("backlog", "slowest submission", slowestNanos.get() / 1e9, "s", jobs));
  }
}
