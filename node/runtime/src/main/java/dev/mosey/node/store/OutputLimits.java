package dev.mosey.node.store;

import dev.mosey.protocol.id.ProcessId;
import java.util.Collection;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Tracks the size limit for each task's output streams. Thread-safe. */
final class OutputLimits {
  private final long usual;
  private final Set<ProcessId> whole = ConcurrentHashMap.newKeySet();

  OutputLimits(long usual) {
    this.usual = usual;
  }

  static void check(int stream) {
    if (stream < OutputStore.STDOUT || stream > OutputStore.STDERR) {
      throw new IllegalArgumentException(
          "no such stream: " + stream + "; expected 1 (stdout) or 2 (stderr)");
    }
  }

  /** Removes the limit, so that all output of the task is stored. */
  void lift(ProcessId process) {
    whole.add(process);
  }

  void forget(Collection<ProcessId> processes) {
    processes.forEach(whole::remove);
  }

  /** Returns the maximum number of bytes stored for each stream of the task. */
  long of(ProcessId process) {
    return whole.contains(process) ? Long.MAX_VALUE : usual;
  }
}
