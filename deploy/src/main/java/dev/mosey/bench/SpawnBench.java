package dev.mosey.bench;

import dev.mosey.demo.DemoFailure;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperSettings;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Measures the rate of spawning and reaping {@code /bin/true} with piped output. Compares the
 * keeper, {@code xargs -P2} and ProcessBuilder on two threads, in interleaved runs.
 */
final class SpawnBench {
  private static final int ROUNDS = 7;
  private static final int SPAWNS = 1000;
  private static final int QUICK = 200;
  private static final int PATIENCE_SECONDS = 60;

  private interface Way {
    void run(int spawns) throws IOException, InterruptedException;
  }

  private SpawnBench() {}

  static List<BenchResult> run(boolean quick) throws Exception {
    int spawns = quick ? QUICK : SPAWNS;
    int rounds = quick ? 1 : ROUNDS;
    Map<String, Measurements> rates = new LinkedHashMap<>();
    Map<String, Measurements> processor = new LinkedHashMap<>();
    KeeperSettings settings =
        new KeeperSettings(
            Optional.empty(),
            Duration.ofMinutes(5),
            128,
            4,
            1 << 20,
            16 << 20,
            Duration.ofSeconds(1));
    try (Keeper keeper = Keepers.start(settings, UUID.randomUUID().toString(), end -> {})) {
      Map<String, Way> ways = new LinkedHashMap<>();
      ways.put("keeper, 2 at once", count -> keep(keeper, count, 2));
      ways.put("keeper, 4 at once", count -> keep(keeper, count, 4));
      ways.put("baseline: xargs -P2", SpawnBench::xargs);
      ways.put("baseline: ProcessBuilder, 2 threads", SpawnBench::processBuilder);
      for (Way way : ways.values()) {
        way.run(spawns / 3);
      }
      for (int round = 0; round < rounds; round++) {
        for (Map.Entry<String, Way> way : ways.entrySet()) {
          double before = ProcessUsage.processorMillis(List.of(ProcessHandle.current()));
          long begun = System.nanoTime();
          way.getValue().run(spawns);
          double seconds = (System.nanoTime() - begun) / 1e9;
          double after = ProcessUsage.processorMillis(List.of(ProcessHandle.current()));
          rates.computeIfAbsent(way.getKey(), _ -> new Measurements()).add(spawns / seconds);
          processor
              .computeIfAbsent(way.getKey(), _ -> new Measurements())
              .add((after - before) / spawns);
        }
      }
    }
    List<BenchResult> figures = new ArrayList<>();
    rates.forEach(
        (way, rate) -> {
          figures.add(new BenchResult("spawn", way, rate.median(), "/s", null, rounds));
          double each = processor.get(way).median();
          figures.add(new BenchResult("spawn", way + ", CPU each", each, "ms", null, rounds));
        });
    return figures;
  }

  private static void keep(Keeper keeper, int spawns, int parallel) throws InterruptedException {
    Ends ends = new Ends(parallel);
    WorkloadSpec spec =
        WorkloadSpec.of("/bin/true").environment(Map.of("PATH", "/usr/bin:/bin")).nice(5).build();
    for (int i = 0; i < spawns; i++) {
      ends.await(1);
      keeper.spawn(spec, ends);
    }
    ends.await(parallel);
    if (ends.failed.get() > 0) {
      throw new DemoFailure(ends.failed + " processes failed");
    }
  }

  private static void xargs(int spawns) throws IOException, InterruptedException {
    Process process = new ProcessBuilder("xargs", "-P2", "-n1", "/bin/true").start();
    try (OutputStream in = process.getOutputStream()) {
      in.write("x\n".repeat(spawns).getBytes(StandardCharsets.US_ASCII));
    }
    if (process.waitFor() != 0) {
      throw new DemoFailure("xargs failed");
    }
  }

  private static void processBuilder(int spawns) throws InterruptedException {
    AtomicInteger left = new AtomicInteger(spawns);
    List<Thread> threads = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      threads.add(
          Thread.ofPlatform()
              .start(
                  () -> {
                    while (left.getAndDecrement() > 0) {
                      runOnce();
                    }
                  }));
    }
    for (Thread thread : threads) {
      thread.join();
    }
  }

  private static void runOnce() {
    try {
      Process process = new ProcessBuilder("/bin/true").start();
      process.getInputStream().readAllBytes();
      process.getErrorStream().readAllBytes();
      process.waitFor();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Limits the number of concurrent workloads and counts failures. */
  private static final class Ends implements WorkloadListener {
    private final Semaphore free;
    private final AtomicInteger failed = new AtomicInteger();

    Ends(int parallel) {
      free = new Semaphore(parallel);
    }

    void await(int count) throws InterruptedException {
      if (!free.tryAcquire(count, PATIENCE_SECONDS, TimeUnit.SECONDS)) {
        throw new DemoFailure("timed out waiting for a process to exit");
      }
    }

    @Override
    public void exited(KeeperWorkload body, WorkloadExit exit) {
      if (exit.shellStatus() != 0) {
        failed.incrementAndGet();
      }
      free.release();
    }

    @Override
    public void refused(KeeperWorkload body, StartFailure refusal) {
      failed.incrementAndGet();
      free.release();
    }

    @Override
    public void lost(KeeperWorkload body, String reason) {
      failed.incrementAndGet();
      free.release();
    }

    @Override
    public void started(KeeperWorkload body, long pid) {}

    @Override
    public void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {}

    @Override
    public void leaseLapsed(KeeperWorkload body) {}
  }
}
