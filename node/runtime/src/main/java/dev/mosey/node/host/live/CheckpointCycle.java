package dev.mosey.node.host.live;

import dev.mosey.program.worker.CheckpointPace;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Tracks the checkpoints of a program that keeps running: whether one is in progress, and when the
 * next is due. Guarded by the workload's lock, except for {@link #onArchivingFinished}.
 */
final class CheckpointCycle {
  private static final long REBASE_DELAY_NANOS = 10_000_000_000L;

  /**
   * Caps the backoff after repeated checkpoint failures, so that they are still retried and logged.
   */
  private static final long RETRY_NANOS_MAX = 600_000_000_000L;

  private static final int FAILURES_BEFORE_BACKOFF = 3;

  /** A checkpoint may cost 2% of the time since the previous one. */
  private static final int RUN_TIME_PER_COST = 50;

  /** Writing, hashing and sending an image take about a second of CPU time per 100 MB. */
  private static final double NANOS_PER_BYTE = 10;

  private enum State {
    IDLE,
    DUMPING,
    ARCHIVING
  }

  private final CheckpointPace pace;
  private final AtomicReference<State> state = new AtomicReference<>(State.IDLE);
  private int consecutiveFailures;
  private long dumpStartNanos;
  private long dueNanos;

  /** When the program started, or the last dump ended. */
  private long idleSinceNanos;

  /** Until one is measured, a dump is assumed to take as long as on a slow or busy machine. */
  private long lastDumpNanos = 500_000_000;

  CheckpointCycle(CheckpointPace pace) {
    this.pace = pace;
  }

  boolean isIdle() {
    return state.get() == State.IDLE;
  }

  boolean isDue(long nowNanos) {
    return pace.isOn() && nowNanos - dueNanos >= 0;
  }

  /** True if the program has run long enough to pay for a checkpoint of this size. */
  boolean canAfford(long bytes, long nowNanos) {
    return nowNanos - idleSinceNanos
        >= RUN_TIME_PER_COST * (lastDumpNanos + NANOS_PER_BYTE * bytes);
  }

  /**
   * After an incremental restore, a full image is due soon, or each later increment would be
   * larger.
   */
  void scheduleFirst(long nowNanos, boolean wasRestoredIncrementally) {
    idleSinceNanos = nowNanos;
    long interval = pace.intervalNanos();
    dueNanos =
        nowNanos + (wasRestoredIncrementally ? Math.min(REBASE_DELAY_NANOS, interval) : interval);
  }

  void onDumpRequested(long nowNanos) {
    state.set(State.DUMPING);
    dumpStartNanos = nowNanos;
  }

  void onDumped(long nowNanos) {
    // The start of a dump is unknown if the previous daemon requested that dump.
    if (state.getAndSet(State.ARCHIVING) == State.DUMPING) {
      lastDumpNanos = nowNanos - dumpStartNanos;
      pace.took(lastDumpNanos);
    }
    consecutiveFailures = 0;
    scheduleNext(nowNanos);
  }

  /**
   * Records a failed dump and schedules the next checkpoint. An earlier checkpoint may still be
   * archiving. A failed migration or freeze is retried quickly, so it does not count.
   */
  void onDumpFailed(long nowNanos) {
    if (!state.compareAndSet(State.DUMPING, State.IDLE)) {
      return;
    }
    consecutiveFailures++;
    scheduleNext(nowNanos);
  }

  void onArchivingFinished() {
    state.compareAndSet(State.ARCHIVING, State.IDLE);
  }

  private void scheduleNext(long nowNanos) {
    idleSinceNanos = nowNanos;
    int doublings = Math.clamp(consecutiveFailures - FAILURES_BEFORE_BACKOFF, 0, 10);
    long interval = pace.intervalNanos();
    long backoff = Math.min(RETRY_NANOS_MAX, Math.min(RETRY_NANOS_MAX, interval) << doublings);
    dueNanos = nowNanos + Math.max(interval, backoff);
  }
}
