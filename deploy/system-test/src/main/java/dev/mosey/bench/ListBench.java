package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** Measures the latency of {@code mosq list} on a home under a steady stream of submissions. */
final class ListBench {
  private static final int SUBMITS_PER_SECOND = 500;
  private static final int CLIENTS = 8;
  private static final int ROUNDS = 50;

  private ListBench() {}

  static List<BenchResult> run(BenchCluster cluster, boolean quick) throws Exception {
    AtomicBoolean isStopped = new AtomicBoolean();
    AtomicInteger submitCount = new AtomicInteger();
    long startNanos = System.nanoTime();
    Measurements latencies = new Measurements();
    List<Future<?>> clients = new ArrayList<>();
    double rate;
    try (ExecutorService executor = Executors.newFixedThreadPool(CLIENTS)) {
      for (int i = 0; i < CLIENTS; i++) {
        clients.add(
            executor.submit(() -> submitUntilStopped(cluster, startNanos, submitCount, isStopped)));
      }
      try {
        for (int round = quick ? ROUNDS - 5 : 0; round < ROUNDS; round++) {
          latencies.add(timeList(cluster));
        }
      } finally {
        isStopped.set(true);
      }
      rate = submitCount.get() * 1e9 / (System.nanoTime() - startNanos);
    }
    for (Future<?> client : clients) {
      client.get();
    }
    // The next benchmark reuses this cluster and may wait for an empty queue.
    cluster.shell.run("mosq", "cancel", "--yes", "all");
    int count = latencies.count();
    return List.of(
        new BenchResult(
            "list", "concurrent submissions", rate, "/s", "> " + SUBMITS_PER_SECOND * 9 / 10, 1),
        new BenchResult("list", "mosq list, p50", latencies.median(), "ms", "< 50", count),
        new BenchResult("list", "mosq list, p95", latencies.quantile(0.95), "ms", count));
  }

  /** Submits jobs until stopped. The shared counter paces all clients to the target rate. */
  private static void submitUntilStopped(
      BenchCluster cluster, long startNanos, AtomicInteger submitCount, AtomicBoolean isStopped) {
    Map<String, Object> job = Map.of("command", List.of("true"), "cwd", "/", "hold", true);
    while (!isStopped.get()) {
      long dueMillis = submitCount.incrementAndGet() * 1_000L / SUBMITS_PER_SECOND;
      long elapsedMillis = (System.nanoTime() - startNanos) / 1_000_000;
      if (dueMillis > elapsedMillis) {
        BenchCluster.pause(dueMillis - elapsedMillis);
      }
      cluster.post("alpha", "jobs", job);
    }
  }

  private static double timeList(BenchCluster cluster) throws Exception {
    long startNanos = System.nanoTime();
    int status =
        cluster
            .shell
            .builder("mosq", "list")
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start()
            .waitFor();
    if (status != 0) {
      throw new TestbedException("mosq list exited with " + status);
    }
    return (System.nanoTime() - startNanos) / 1e6;
  }
}
