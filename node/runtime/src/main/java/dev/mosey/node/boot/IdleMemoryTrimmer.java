package dev.mosey.node.boot;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Releases memory once after each burst of work. An idle node writes and allocates too little to
 * trigger a memtable flush or a full garbage collection, so it would otherwise keep its peak size.
 */
final class IdleMemoryTrimmer {
  static final Duration CHECK_INTERVAL = Duration.ofSeconds(10);

  /** Fewer task updates than this leave too little garbage to justify a collection. */
  static final int UPDATES_MIN = 100;

  /** A full collection pauses the node for a time that grows with the number of job records. */
  static final int UNFINISHED_TASKS_MAX = 10_000;

  private static final Logger LOG = LoggerFactory.getLogger(IdleMemoryTrimmer.class);

  private final LongSupplier unfinishedTasks;
  private final Runnable releaseMemory;
  private final AtomicLong updates = new AtomicLong();
  private long updatesAtLastCheck;
  private long updatesAtLastRelease;

  IdleMemoryTrimmer(LongSupplier unfinishedTasks, Runnable releaseMemory) {
    this.unfinishedTasks = unfinishedTasks;
    this.releaseMemory = releaseMemory;
  }

  /** Records activity of the home or the host. Never blocks. */
  void onTaskUpdates(int count) {
    updates.addAndGet(count);
  }

  /** Releases memory if the node has been idle since the previous check. May block. */
  synchronized void check() {
    long count = updates.get();
    boolean isIdle = count == updatesAtLastCheck;
    updatesAtLastCheck = count;
    try {
      if (isIdle
          && count - updatesAtLastRelease >= UPDATES_MIN
          && unfinishedTasks.getAsLong() <= UNFINISHED_TASKS_MAX) {
        updatesAtLastRelease = count;
        releaseMemory.run();
      }
    } catch (RuntimeException e) {
      LOG.warn("event=memory-release-failed reason=\"{}\"", e.getMessage());
    }
  }
}
