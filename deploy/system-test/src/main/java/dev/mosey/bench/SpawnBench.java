package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.user.Account;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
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
  private static final int QUICK_SPAWNS = 200;
  private static final int TIMEOUT_SECONDS = 60;
  private static final String PAM_LABEL = "keeper with PAM sessions, 2 at once";
  private static final Path PAM_FILE = Path.of("/etc/pam.d/mosey");
  private static final Account NOBODY =
      new Account("nobody", 65_534, 65_534, List.of(), Path.of("/"), "/bin/sh");

  private interface Spawner {
    void run(int spawns) throws IOException, InterruptedException;
  }

  private SpawnBench() {}

  static List<BenchResult> run(boolean quick) throws Exception {
    int spawns = quick ? QUICK_SPAWNS : SPAWNS;
    int rounds = quick ? 1 : ROUNDS;
    Map<String, Measurements> rates = new LinkedHashMap<>();
    Map<String, Measurements> cpuTimes = new LinkedHashMap<>();
    boolean canOpenPamSession =
        "root".equals(System.getProperty("user.name")) && Files.exists(PAM_FILE);
    KeeperSettings settings =
        new KeeperSettings(
            Optional.empty(),
            Duration.ofMinutes(5),
            128,
            4,
            1 << 20,
            16 << 20,
            Duration.ofSeconds(1));
    try (Keeper keeper = Keepers.start(settings, UUID.randomUUID().toString(), keeperExit -> {})) {
      Map<String, Spawner> spawners = new LinkedHashMap<>();
      WorkloadSpec spec = trueCommand().build();
      spawners.put("keeper, 2 at once", count -> spawnWithKeeper(keeper, spec, count, 2));
      spawners.put("keeper, 4 at once", count -> spawnWithKeeper(keeper, spec, count, 4));
      if (canOpenPamSession) {
        WorkloadSpec pamSpec = trueCommand().runAs(NOBODY).directory(Path.of("/")).build();
        spawners.put(PAM_LABEL, count -> spawnWithKeeper(keeper, pamSpec, count, 2));
      }
      spawners.put("baseline: xargs -P2", SpawnBench::spawnWithXargs);
      spawners.put("baseline: ProcessBuilder, 2 threads", SpawnBench::spawnWithProcessBuilder);
      for (Spawner spawner : spawners.values()) {
        spawner.run(spawns / 3);
      }
      for (int round = 0; round < rounds; round++) {
        for (Map.Entry<String, Spawner> entry : spawners.entrySet()) {
          double cpuBefore = ProcessUsage.cpuMillis(List.of(ProcessHandle.current()));
          long startNanos = System.nanoTime();
          entry.getValue().run(spawns);
          double seconds = (System.nanoTime() - startNanos) / 1e9;
          double cpuAfter = ProcessUsage.cpuMillis(List.of(ProcessHandle.current()));
          rates.computeIfAbsent(entry.getKey(), _ -> new Measurements()).add(spawns / seconds);
          cpuTimes
              .computeIfAbsent(entry.getKey(), _ -> new Measurements())
              .add((cpuAfter - cpuBefore) / spawns);
        }
      }
    }
    List<BenchResult> results = new ArrayList<>();
    rates.forEach((label, rate) -> {
      results.add(new BenchResult("spawn", label, rate.median(), "/s", rounds));
      double cpuPerSpawn = cpuTimes.get(label).median();
      results.add(new BenchResult("spawn", label + ", CPU each", cpuPerSpawn, "ms", rounds));
    });
    if (!canOpenPamSession) {
      results.add(BenchResult.absent("spawn", PAM_LABEL + " (needs root and " + PAM_FILE + ")"));
    }
    return results;
  }

  private static WorkloadSpec.Builder trueCommand() {
    return WorkloadSpec.of("/bin/true").environment(Map.of("PATH", "/usr/bin:/bin")).nice(5);
  }

  private static void spawnWithKeeper(Keeper keeper, WorkloadSpec spec, int spawns, int parallelism)
      throws InterruptedException {
    ConcurrencyLimiter limiter = new ConcurrencyLimiter(parallelism);
    for (int i = 0; i < spawns; i++) {
      limiter.acquire(1);
      keeper.spawn(spec, limiter);
    }
    limiter.acquire(parallelism);
    if (limiter.failureCount.get() > 0) {
      throw new TestbedException(limiter.failureCount + " processes failed");
    }
  }

  private static void spawnWithXargs(int spawns) throws IOException, InterruptedException {
    Process process = new ProcessBuilder("xargs", "-P2", "-n1", "/bin/true").start();
    try (OutputStream in = process.getOutputStream()) {
      in.write("x\n".repeat(spawns).getBytes(StandardCharsets.US_ASCII));
    }
    if (process.waitFor() != 0) {
      throw new TestbedException("xargs failed");
    }
  }

  private static void spawnWithProcessBuilder(int spawns) throws InterruptedException {
    AtomicInteger remaining = new AtomicInteger(spawns);
    List<Thread> threads = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      threads.add(
          Thread.ofPlatform()
              .start(() -> {
                while (remaining.getAndDecrement() > 0) {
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
  private static final class ConcurrencyLimiter implements WorkloadListener {
    private final Semaphore permits;
    private final AtomicInteger failureCount = new AtomicInteger();

    ConcurrencyLimiter(int parallelism) {
      permits = new Semaphore(parallelism);
    }

    void acquire(int count) throws InterruptedException {
      if (!permits.tryAcquire(count, TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new TestbedException("timed out waiting for a process to exit");
      }
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      if (exit.shellStatus() != 0) {
        failureCount.incrementAndGet();
      }
      permits.release();
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      failureCount.incrementAndGet();
      permits.release();
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      failureCount.incrementAndGet();
      permits.release();
    }

    @Override
    public void onStarted(KeeperWorkload workload, long pid) {}

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {}

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {}
  }
}
