package dev.mosey.bench;

import dev.mosey.demo.DemoFailure;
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
  private static final int WANTED_RATE = 500;
  private static final int CLIENTS = 8;
  private static final int TURNS = 50;

  private ListBench() {}

  static List<BenchResult> run(BenchCluster cluster, boolean quick) throws Exception {
    AtomicBoolean over = new AtomicBoolean();
    AtomicInteger submitted = new AtomicInteger();
    long begun = System.nanoTime();
    Measurements lists = new Measurements();
    List<Future<?>> clients = new ArrayList<>();
    double rate;
    try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
      for (int i = 0; i < CLIENTS; i++) {
        clients.add(threads.submit(() -> submit(cluster, begun, submitted, over)));
      }
      try {
        for (int turn = quick ? TURNS - 5 : 0; turn < TURNS; turn++) {
          lists.add(list(cluster));
        }
      } finally {
        over.set(true);
      }
      rate = submitted.get() * 1e9 / (System.nanoTime() - begun);
    }
    for (Future<?> client : clients) {
      client.get();
    }
    // The next benchmark reuses this cluster and may wait for an empty queue.
    cluster.shell.run("mosq", "cancel", "--yes", "all");
    int count = lists.count();
    return List.of(
        new BenchResult(
            "list", "concurrent submissions", rate, "/s", "> " + WANTED_RATE * 9 / 10, 1),
        new BenchResult("list", "mosq list, p50", lists.median(), "ms", "< 50", count),
        new BenchResult("list", "mosq list, p95", lists.quantile(0.95), "ms", null, count));
  }

  /** Submits jobs until stopped. The shared counter paces all clients to the target rate. */
  private static void submit(
      BenchCluster cluster, long begun, AtomicInteger submitted, AtomicBoolean over) {
    Map<String, Object> job = Map.of("command", List.of("true"), "cwd", "/", "hold", true);
    while (!over.get()) {
      long due = submitted.incrementAndGet() * 1_000L / WANTED_RATE;
      long now = (System.nanoTime() - begun) / 1_000_000;
      if (due > now) {
        BenchCluster.pause(due - now);
      }
      cluster.post("alpha", "jobs", job);
    }
  }

  private static double list(BenchCluster cluster) throws Exception {
    long begun = System.nanoTime();
    int status =
        cluster
            .shell
            .builder("mosq", "list")
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start()
            .waitFor();
    if (status != 0) {
      throw new DemoFailure("mosq list exited with " + status);
    }
    return (System.nanoTime() - begun) / 1e6;
  }
}
