package dev.mosey.node.host.command;

import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.keeper.WorkloadMemory;
import dev.mosey.policy.reason.ExitReasons;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Reports a command that uses more memory than its job requested. */
final class MemoryLimit {
  /** An exact measurement is slow and blocks the workload's allocations, so it is rate-limited. */
  private static final long MEASURE_INTERVAL_NANOS = 5_000_000_000L;

  private static final double MIB = 1 << 20;

  private final double limitMb;
  private final Executor blockingExecutor;
  private final Consumer<WorkloadEvent> events;
  private boolean isMeasuring;
  private long measuredAtNanos = System.nanoTime() - MEASURE_INTERVAL_NANOS;

  /**
   * Creates a limit.
   *
   * @param limitMb the requested memory; 0 means no limit
   */
  MemoryLimit(double limitMb, Executor blockingExecutor, Consumer<WorkloadEvent> events) {
    this.limitMb = limitMb;
    this.blockingExecutor = blockingExecutor;
    this.events = events;
  }

  /**
   * Starts an exact measurement if the RSS suggests that the limit is exceeded.
   *
   * @param rssBytes the summed RSS, which counts shared pages once per process
   * @param pid supplies the PID of the main process
   */
  synchronized void check(long rssBytes, LongSupplier pid) {
    boolean isThrottled =
        isMeasuring || System.nanoTime() - measuredAtNanos < MEASURE_INTERVAL_NANOS;
    if (limitMb <= 0 || rssBytes / MIB <= limitMb || isThrottled) {
      return;
    }
    isMeasuring = true;
    blockingExecutor.execute(() -> onMeasured(WorkloadMemory.of(pid.getAsLong()) / MIB));
  }

  private synchronized void onMeasured(double usedMb) {
    isMeasuring = false;
    measuredAtNanos = System.nanoTime();
    if (usedMb > limitMb) {
      events.accept(new WorkloadEvent.LimitExceeded(ExitReasons.memoryLimit(usedMb, limitMb)));
    }
  }
}
