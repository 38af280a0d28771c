package dev.mosey.node.host.live;

import dev.mosey.program.worker.CheckpointPace;

/**
 * Tracks the checkpoints of a program that keeps running: whether one is in progress, and when the
 * next is due. Thread-safe.
 */
final class CheckpointCycle {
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
  private State state = State.IDLE;
  private int consecutiveFailures;
  private long dumpStartNanos;
  private long dueNanos;
  private long savedAtNanos;

  /** When the program started, or the last dump ended. */
  private long idleSinceNanos;

  /** Until one is measured, a dump is assumed to take as long as on a slow or busy machine. */
  private long lastDumpNanos = 500_000_000;

  CheckpointCycle(CheckpointPace pace) {
    this.pace = pace;
  }

  synchronized boolean isIdle() {
    return state == State.IDLE;
  }

  synchronized boolean isDue(long nowNanos) {
    return pace.isOn() && nowNanos - dueNanos >= 0;
  }

  /** Returns the time since the program started, or the last dump ended. */
  synchronized long idleNanos(long nowNanos) {
    return nowNanos - idleSinceNanos;
  }

  synchronized long lastDumpNanos() {
    return lastDumpNanos;
  }

  /** True if the program has run long enough to pay for a checkpoint of this size. */
  synchronized boolean canAfford(long bytes, long nowNanos) {
    return idleNanos(nowNanos) >= RUN_TIME_PER_COST * (lastDumpNanos + NANOS_PER_BYTE * bytes);
  }

  /** Returns the time since the program's state was last stored, or since it started. */
  synchronized long unsavedNanos(long nowNanos) {
    return nowNanos - savedAtNanos;
  }

  synchronized void scheduleFirst(long nowNanos) {
    savedAtNanos = nowNanos;
    idleSinceNanos = nowNanos;
    dueNanos = nowNanos + pace.intervalNanos();
  }

  synchronized void onDumpRequested(long nowNanos) {
    state = State.DUMPING;
    dumpStartNanos = nowNanos;
  }

  synchronized void onDumped(long nowNanos) {
    // The start of a dump is unknown if the previous daemon requested that dump.
    if (state == State.DUMPING) {
      lastDumpNanos = nowNanos - dumpStartNanos;
      pace.took(lastDumpNanos);
    }
    state = State.ARCHIVING;
    idleSinceNanos = nowNanos;
  }

  /**
   * Records a failed dump and schedules the next checkpoint. An earlier checkpoint may still be
   * archiving. A failed migration or freeze is retried quickly, so it does not count.
   */
  synchronized void onDumpFailed(long nowNanos) {
    if (state == State.DUMPING) {
      idleSinceNanos = nowNanos;
      finish(/* hasSucceeded= */ false);
    }
  }

  /** A dump that cannot be stored counts as a failure, because it has paused the program too. */
  synchronized void onArchivingFinished(boolean hasSucceeded) {
    if (state == State.ARCHIVING) {
      finish(hasSucceeded);
    }
  }

  private void finish(boolean hasSucceeded) {
    state = State.IDLE;
    savedAtNanos = hasSucceeded ? idleSinceNanos : savedAtNanos;
    consecutiveFailures = hasSucceeded ? 0 : consecutiveFailures + 1;
    int doublings = Math.clamp(consecutiveFailures - FAILURES_BEFORE_BACKOFF, 0, 10);
    long interval = pace.intervalNanos();
    long backoff = Math.min(RETRY_NANOS_MAX, Math.min(RETRY_NANOS_MAX, interval) << doublings);
    dueNanos = idleSinceNanos + Math.max(interval, backoff);
  }
}
