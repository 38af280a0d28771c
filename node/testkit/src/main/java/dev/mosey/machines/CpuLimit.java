package dev.mosey.machines;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Limits the tasks of a {@link Machine} with CPU quotas. The machine's cgroup gets all its cores,
 * and each process below it gets one core per running thread. The daemon is not limited, and
 * neither is a process before the next poll.
 */
public final class CpuLimit implements AutoCloseable {
  private static final Path VERSION_1 = Path.of("/sys/fs/cgroup/cpu");
  private static final boolean IS_VERSION_1 = Files.exists(VERSION_1.resolve("cpu.cfs_quota_us"));
  private static final Path ROOT = IS_VERSION_1 ? VERSION_1 : VERSION_1.getParent();
  private static final long PERIOD_MICROS = 100_000;
  private static final long POLL_MILLIS = 100;

  private final Machine machine;
  private final Supplier<List<ProcessHandle>> processes;
  private final Path cgroup;
  private final SimulatedProcfs procfs;
  private final Map<Long, Long> coresByPid = new HashMap<>();
  private final ScheduledExecutorService poller =
      Executors.newSingleThreadScheduledExecutor(Thread.ofPlatform().daemon().factory());

  CpuLimit(Machine machine, Supplier<List<ProcessHandle>> processes, SimulatedProcfs procfs)
      throws IOException {
    this.procfs = procfs;
    this.machine = machine;
    this.processes = processes;
    this.cgroup = Files.createDirectory(ROOT.resolve("mosey-test-" + UUID.randomUUID()));
    if (!IS_VERSION_1) {
      Files.writeString(cgroup.resolve("cgroup.subtree_control"), "+cpu");
    }
    setQuota(cgroup, machine.cores());
    poller.scheduleWithFixedDelay(this::poll, 0, POLL_MILLIS, TimeUnit.MILLISECONDS);
  }

  /** True if this process may create cgroups. */
  public static boolean isSupported() {
    return Files.isWritable(ROOT.resolve("cgroup.procs"));
  }

  private void poll() {
    int runnable = 0;
    Set<Long> gone = new HashSet<>(coresByPid.keySet());
    for (ProcessHandle process : processes.get()) {
      gone.remove(process.pid());
      // A task's child can have another environment, and be older than its parent's cgroup.
      if (SystemCommands.environmentOf(process).contains("MOSEY_ID=")
          || process.parent().filter(parent -> coresByPid.containsKey(parent.pid())).isPresent()) {
        runnable += limit(process.pid());
      }
    }
    gone.forEach(this::remove);
    procfs.setRunnable(runnable);
  }

  /** Returns the number of runnable threads in the process. */
  private int limit(long pid) {
    try {
      int runnable = countRunningThreads(pid);
      long cores = Math.clamp(runnable, 1, machine.cores());
      // Each write refills the quota, so an unchanged one must not be written again.
      if (!Objects.equals(coresByPid.put(pid, cores), cores)) {
        Path child = Files.createDirectories(cgroup.resolve(Long.toString(pid)));
        setQuota(child, cores);
        Files.writeString(child.resolve("cgroup.procs"), Long.toString(pid));
      }
      return runnable;
    } catch (IOException | UncheckedIOException exited) {
      coresByPid.replace(pid, 0L);
      return 0;
    }
  }

  private static int countRunningThreads(long pid) throws IOException {
    int count = 0;
    try (Stream<Path> threads = Files.list(Path.of("/proc/" + pid + "/task"))) {
      for (Path thread : threads.toList()) {
        count +=
            Files.readString(thread.resolve("stat"), StandardCharsets.ISO_8859_1).contains(") R ")
                ? 1
                : 0;
      }
    }
    return count;
  }

  private void setQuota(Path group, long cores) throws IOException {
    long micros = Math.round(cores * machine.speed() * PERIOD_MICROS);
    Files.writeString(
        group.resolve(IS_VERSION_1 ? "cpu.cfs_quota_us" : "cpu.max"), Long.toString(micros));
  }

  private void remove(long pid) {
    if (cgroup.resolve(Long.toString(pid)).toFile().delete()) {
      coresByPid.remove(pid);
    }
  }

  /** Removes the cgroups. The machine must be off. */
  @Override
  public void close() {
    poller.close();
    // A throttled process takes a few periods to finish exiting.
    for (int attempt = 0; attempt < 50 && !cgroup.toFile().delete(); attempt++) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
      Set.copyOf(coresByPid.keySet()).forEach(this::remove);
    }
  }
}
