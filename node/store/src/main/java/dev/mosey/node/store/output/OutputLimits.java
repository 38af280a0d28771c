package dev.mosey.node.store.output;

import dev.mosey.protocol.id.ProcessId;
import java.util.Collection;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Tracks the size limit for each task's output streams. Thread-safe. */
final class OutputLimits {
  private final long defaultLimitBytes;
  private final Set<ProcessId> unlimitedTasks = ConcurrentHashMap.newKeySet();

  OutputLimits(long defaultLimitBytes) {
    this.defaultLimitBytes = defaultLimitBytes;
  }

  static void checkStream(int stream) {
    if (stream < OutputStore.STDOUT || stream > OutputStore.STDERR) {
      throw new IllegalArgumentException(
          "no such stream: " + stream + "; expected 1 (stdout) or 2 (stderr)");
    }
  }

  /** Removes the limit, so that all output of the task is stored. */
  void removeLimit(ProcessId processId) {
    unlimitedTasks.add(processId);
  }

  void forget(Collection<ProcessId> processIds) {
    processIds.forEach(unlimitedTasks::remove);
  }

  /** Returns the maximum number of bytes stored for each stream of the task. */
  long limitOf(ProcessId processId) {
    return unlimitedTasks.contains(processId) ? Long.MAX_VALUE : defaultLimitBytes;
  }
}
