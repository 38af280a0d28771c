package dev.mosey.node.keeper;

import dev.mosey.node.config.KeeperSettings;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/** Shared helpers for keeper tests: settings, a recording listener and /proc queries. */
final class KeeperTestSupport {
  /**
   * The environment variable that identifies the processes of a test workload by a unique value.
   */
  static final String MARKER_VARIABLE = "MOSEY_TEST_MARK";

  static final int SIGCONT = 18;

  private static final long TIMEOUT_SECONDS = 30;
  private static final int SCAN_COUNT = 3;

  /** Polling without a pause would take CPU time from the awaited process. */
  private static final long POLL_INTERVAL_NANOS = 3_000_000;

  private KeeperTestSupport() {}

  static KeeperSettings settings(Duration heartbeatTimeout) {
    return settings(heartbeatTimeout, 128);
  }

  static KeeperSettings settings(Duration heartbeatTimeout, int workloadsMax) {
    return new KeeperSettings(
        Optional.empty(),
        heartbeatTimeout,
        workloadsMax,
        4,
        1 << 20,
        16 << 20,
        Duration.ofSeconds(10));
  }

  static String newMarker() {
    return UUID.randomUUID().toString();
  }

  static NativeKeeper startNativeKeeper(KeeperSettings settings, String fence) {
    return NativeKeeper.start(Keepers.findBinary(settings), settings, fence, _ -> {});
  }

  static WorkloadSpec.Builder shell(String script) {
    return shell(script, newMarker());
  }

  static WorkloadSpec.Builder shell(String script, String marker) {
    return WorkloadSpec.of("/bin/sh", "-c", script).environment(environment(marker));
  }

  /** Starts a script that has the fence but no keeper. */
  static Process startOrphan(String script, String fence) throws IOException {
    ProcessBuilder builder = new ProcessBuilder("/bin/sh", "-c", script);
    builder.environment().put(OrphanSweep.FENCE_VARIABLE, fence);
    return builder.start();
  }

  static Map<String, String> environment(String marker) {
    return Map.of("PATH", "/usr/local/bin:/usr/bin:/bin", MARKER_VARIABLE, marker);
  }

  /** Returns the pids of the live processes that have the marker in their environment. */
  static Set<Long> livePids(String marker) {
    return ProcessTable.read().findByVariable(MARKER_VARIABLE, marker);
  }

  static void awaitNoProcesses(String marker) {
    // A single scan can miss a process that forks during the scan.
    await(
        "no process has marker " + marker,
        () -> IntStream.range(0, SCAN_COUNT).allMatch(_ -> livePids(marker).isEmpty()));
  }

  static void awaitProcesses(String marker, int count) {
    Set<String> knownPids = new HashSet<>();
    await(
        count + " processes have marker " + marker,
        () -> countProcesses(marker, knownPids) >= count);
  }

  /**
   * Inspects new processes first. On a busy machine, a full scan takes longer than a process of a
   * fork chain lives.
   */
  private static long countProcesses(String marker, Set<String> knownPids) {
    Deque<String> pids = new ArrayDeque<>();
    for (String name : Path.of("/proc").toFile().list((_, n) -> Character.isDigit(n.charAt(0)))) {
      if (knownPids.add(name)) {
        pids.addFirst(name);
      } else {
        pids.addLast(name);
      }
    }
    Set<Long> matches = new HashSet<>();
    for (String name : pids) {
      long pid = Long.parseLong(name);
      if (ProcessTable.environmentContains(pid, MARKER_VARIABLE + "=" + marker)) {
        matches.add(pid);
      }
    }
    // Only the full scan finds a process whose main thread has exited.
    return Math.max(matches.size(), livePids(marker).size());
  }

  /**
   * Starts two processes with the marker. Returns false if the keeper exited before both were seen.
   */
  static boolean trySpawn(Keeper keeper, String marker, Recorder recorder) {
    try {
      keeper.spawn(shell("setsid sleep 300 & sleep 300", marker).build(), recorder);
    } catch (KeeperException e) {
      return false;
    }
    await(
        "the workload is running or lost",
        () -> livePids(marker).size() >= 2 || recorder.lost.isDone());
    return !recorder.lost.isDone();
  }

  static void await(String description, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - startNanos > TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS)) {
        throw new AssertionError("timed out after " + TIMEOUT_SECONDS + " s: " + description);
      }
      LockSupport.parkNanos(POLL_INTERVAL_NANOS);
    }
  }

  static <T> T awaitResult(CompletableFuture<T> future) {
    try {
      return future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (Exception e) {
      throw new AssertionError("no result within " + TIMEOUT_SECONDS + " s", e);
    }
  }

  /** Returns the pids of the direct children of a process. */
  static Collection<Long> children(long parent) {
    return ProcessHandle.of(parent).stream()
        .flatMap(ProcessHandle::children)
        .map(ProcessHandle::pid)
        .toList();
  }

  /**
   * Records keeper callbacks and, by default, grants new credit for all output that it receives.
   */
  static class Recorder implements WorkloadListener {
    final CompletableFuture<Long> started = new CompletableFuture<>();
    final CompletableFuture<WorkloadExit> exited = new CompletableFuture<>();
    final CompletableFuture<StartFailure> refused = new CompletableFuture<>();
    final CompletableFuture<String> lost = new CompletableFuture<>();
    final CompletableFuture<WorkloadUsage> usage = new CompletableFuture<>();
    final CompletableFuture<Void> leaseExpired = new CompletableFuture<>();
    final CompletableFuture<Void> frozen = new CompletableFuture<>();
    final AtomicReference<String> orderViolation = new AtomicReference<>();
    final AtomicInteger receivedBytes = new AtomicInteger();
    final AtomicInteger stopCount = new AtomicInteger();
    final AtomicBoolean grantsCredit = new AtomicBoolean(true);
    private final Map<WorkloadStream, ByteArrayOutputStream> streams =
        Map.of(
            WorkloadStream.STDOUT, new ByteArrayOutputStream(),
            WorkloadStream.STDERR, new ByteArrayOutputStream(),
            WorkloadStream.CONTROL, new ByteArrayOutputStream());

    @Override
    public void onStarted(KeeperWorkload workload, long pid) {
      started.complete(pid);
    }

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
      if (!started.isDone()) {
        orderViolation.set("output before started");
      }
      if (exited.isDone()) {
        orderViolation.set("output after exited");
      }
      record(stream, bytes);
      if (grantsCredit.get()) {
        workload.grantOutput(bytes.length);
      }
    }

    @Override
    public void onControl(KeeperWorkload workload, byte[] bytes) {
      record(WorkloadStream.CONTROL, bytes);
      workload.grantControl(bytes.length);
    }

    private void record(WorkloadStream stream, byte[] bytes) {
      ByteArrayOutputStream buffer = streams.get(stream);
      synchronized (buffer) {
        buffer.writeBytes(bytes);
      }
      receivedBytes.addAndGet(bytes.length);
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      if (lost.isDone() || refused.isDone()) {
        orderViolation.set("exited after lost or refused");
      }
      exited.complete(exit);
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      if (started.isDone()) {
        orderViolation.set("refused after started");
      }
      refused.complete(failure);
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      if (exited.isDone()) {
        orderViolation.set("lost after exited");
      }
      lost.complete(reason);
    }

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {
      leaseExpired.complete(null);
    }

    @Override
    public void onFrozen(KeeperWorkload workload) {
      frozen.complete(null);
    }

    @Override
    public void onStopped(KeeperWorkload workload) {
      stopCount.incrementAndGet();
    }

    @Override
    public void onUsage(KeeperWorkload workload, WorkloadUsage sample) {
      usage.complete(sample);
    }

    byte[] bytes(WorkloadStream stream) {
      ByteArrayOutputStream buffer = streams.get(stream);
      synchronized (buffer) {
        return buffer.toByteArray();
      }
    }

    String text(WorkloadStream stream) {
      return new String(bytes(stream), StandardCharsets.UTF_8);
    }

    WorkloadExit awaitExit() {
      return awaitResult(exited);
    }

    /**
     * Waits until the workload is killed after its lease expires. Also accepts a lost workload,
     * because a warden that is not scheduled in time is killed too.
     */
    void awaitKilled() {
      await("the workload terminates", () -> exited.isDone() || lost.isDone());
      if (exited.isDone() && awaitExit().value() != 9) {
        throw new AssertionError("the workload was not killed: " + awaitExit());
      }
    }
  }
}
