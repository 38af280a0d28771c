package dev.mosey.node.host;

import dev.mosey.node.keeper.WorkloadMemory;
import dev.mosey.policy.reason.ExitReasons;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Reports a command that uses more memory than its job requested. */
final class MemoryLimit {
  /** An exact measurement is slow and blocks the workload's allocations, so it is rate-limited. */
  private static final long PAUSE_NANOS = 5_000_000_000L;

  private static final double MIB = 1 << 20;

  private final double mostMb;
  private final Executor blocking;
  private final Consumer<WorkloadEvent> tell;
  private boolean looks;
  private long lookedNanos = System.nanoTime() - PAUSE_NANOS;

  /**
   * Creates a limit.
   *
   * @param mostMb the requested memory; 0 means no limit
   */
  MemoryLimit(double mostMb, Executor blocking, Consumer<WorkloadEvent> tell) {
    this.mostMb = mostMb;
    this.blocking = blocking;
    this.tell = tell;
  }

  /**
   * Starts an exact measurement if the RSS suggests that the limit is exceeded.
   *
   * @param rssBytes the summed RSS, which counts shared pages once per process
   * @param pid supplies the PID of the main process
   */
  synchronized void look(long rssBytes, LongSupplier pid) {
    boolean rests = looks || System.nanoTime() - lookedNanos < PAUSE_NANOS;
    if (mostMb <= 0 || rssBytes / MIB <= mostMb || rests) {
      return;
    }
    looks = true;
    blocking.execute(() -> looked(WorkloadMemory.of(pid.getAsLong()) / MIB));
  }

  private synchronized void looked(double usedMb) {
    looks = false;
    lookedNanos = System.nanoTime();
    if (usedMb > mostMb) {
      tell.accept(new WorkloadEvent.Exceeds(ExitReasons.memoryLimit(usedMb, mostMb)));
    }
  }
}
