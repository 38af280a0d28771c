package dev.mosey.node.keeper;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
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
final class Keeping {
  /**
   * The environment variable that identifies the processes of a test workload by a unique value.
   */
  static final String MARK = "MOSEY_TEST_MARK";

  private static final long PATIENCE_SECONDS = 30;
  private static final int LOOKS = 3;

  /** Polling without a pause would take CPU time from the awaited process. */
  private static final long PAUSE_NANOS = 3_000_000;

  private Keeping() {}

  static KeeperSettings settings(Duration silenceLimit) {
    return settings(silenceLimit, 128);
  }

  static KeeperSettings settings(Duration silenceLimit, int bodiesMax) {
    return new KeeperSettings(
        Optional.empty(), silenceLimit, bodiesMax, 4, 1 << 20, 16 << 20, Duration.ofSeconds(10));
  }

  static String newMark() {
    return UUID.randomUUID().toString();
  }

  static NativeKeeper nativeKeeper(KeeperSettings settings, String fence) {
    return NativeKeeper.start(Keepers.find(settings).orElseThrow(), settings, fence, _ -> {});
  }

  static WorkloadSpec.Builder shell(String script) {
    return shell(script, newMark());
  }

  static WorkloadSpec.Builder shell(String script, String mark) {
    return WorkloadSpec.of("/bin/sh", "-c", script).environment(environment(mark));
  }

  static Map<String, String> environment(String mark) {
    return Map.of("PATH", "/usr/local/bin:/usr/bin:/bin", MARK, mark);
  }

  /** Returns the pids of the live processes that have the marker in their environment. */
  static Set<Long> alive(String mark) {
    return ProcessTable.read().marked(MARK, mark);
  }

  static void awaitNobody(String mark) {
    // A single scan can miss a process that forks during the scan.
    await(
        "no process has marker " + mark,
        () -> IntStream.range(0, LOOKS).allMatch(_ -> alive(mark).isEmpty()));
  }

  static void awaitAtLeast(String mark, int count) {
    await(count + " processes have marker " + mark, () -> alive(mark).size() >= count);
  }

  /**
   * Starts two processes with the marker. Returns false if the keeper exited before both were seen.
   */
  static boolean runsInTime(Keeper keeper, String mark, Recorder recorder) {
    try {
      keeper.spawn(shell("setsid sleep 300 & sleep 300", mark).build(), recorder);
    } catch (KeeperException ended) {
      return false;
    }
    await(
        "the workload is running or lost", () -> alive(mark).size() >= 2 || recorder.lost.isDone());
    return !recorder.lost.isDone();
  }

  static void await(String what, BooleanSupplier condition) {
    long started = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - started > TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS)) {
        throw new AssertionError("timed out after " + PATIENCE_SECONDS + " s: " + what);
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  static <T> T get(CompletableFuture<T> future) {
    try {
      return future.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
    } catch (Exception e) {
      throw new AssertionError("no result within " + PATIENCE_SECONDS + " s", e);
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
    final CompletableFuture<Void> lapsed = new CompletableFuture<>();
    final CompletableFuture<Void> frozen = new CompletableFuture<>();
    final AtomicReference<String> orderBroken = new AtomicReference<>();
    final AtomicInteger received = new AtomicInteger();
    final AtomicInteger stops = new AtomicInteger();
    final AtomicBoolean granting = new AtomicBoolean(true);
    private final Map<WorkloadStream, ByteArrayOutputStream> streams =
        Map.of(
            WorkloadStream.STDOUT, new ByteArrayOutputStream(),
            WorkloadStream.STDERR, new ByteArrayOutputStream(),
            WorkloadStream.CONTROL, new ByteArrayOutputStream());

    @Override
    public void started(KeeperWorkload body, long pid) {
      started.complete(pid);
    }

    @Override
    public void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {
      if (!started.isDone()) {
        orderBroken.set("output before started");
      }
      if (exited.isDone()) {
        orderBroken.set("output after exited");
      }
      record(stream, bytes);
      if (granting.get()) {
        body.grantOutput(bytes.length);
      }
    }

    @Override
    public void control(KeeperWorkload body, byte[] bytes) {
      record(WorkloadStream.CONTROL, bytes);
      body.grantControl(bytes.length);
    }

    private void record(WorkloadStream stream, byte[] bytes) {
      ByteArrayOutputStream kept = streams.get(stream);
      synchronized (kept) {
        kept.writeBytes(bytes);
      }
      received.addAndGet(bytes.length);
    }

    @Override
    public void exited(KeeperWorkload body, WorkloadExit exit) {
      if (lost.isDone() || refused.isDone()) {
        orderBroken.set("exited after lost or refused");
      }
      exited.complete(exit);
    }

    @Override
    public void refused(KeeperWorkload body, StartFailure refusal) {
      if (started.isDone()) {
        orderBroken.set("refused after started");
      }
      refused.complete(refusal);
    }

    @Override
    public void lost(KeeperWorkload body, String reason) {
      if (exited.isDone()) {
        orderBroken.set("lost after exited");
      }
      lost.complete(reason);
    }

    @Override
    public void leaseLapsed(KeeperWorkload body) {
      lapsed.complete(null);
    }

    @Override
    public void frozen(KeeperWorkload body) {
      frozen.complete(null);
    }

    @Override
    public void stopped(KeeperWorkload body) {
      stops.incrementAndGet();
    }

    @Override
    public void usage(KeeperWorkload body, WorkloadUsage used) {
      usage.complete(used);
    }

    byte[] bytes(WorkloadStream stream) {
      ByteArrayOutputStream kept = streams.get(stream);
      synchronized (kept) {
        return kept.toByteArray();
      }
    }

    String text(WorkloadStream stream) {
      return new String(bytes(stream), StandardCharsets.UTF_8);
    }

    WorkloadExit exit() {
      return get(exited);
    }

    /**
     * Waits until the workload is killed after its lease expires. Also accepts a lost workload,
     * because a warden that is not scheduled in time is killed too.
     */
    void awaitKilled() {
      await("the workload terminates", () -> exited.isDone() || lost.isDone());
      if (exited.isDone() && exit().value() != 9) {
        throw new AssertionError("the workload was not killed: " + exit());
      }
    }
  }
}
