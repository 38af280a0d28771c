package dev.mosey.node.store;

import dev.mosey.protocol.id.ProcessId;
import java.util.Collection;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** How much of a stream is kept. Safe for use by several threads. */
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

  /** All of this process's output is kept. */
  void lift(ProcessId process) {
    whole.add(process);
  }

  void forget(Collection<ProcessId> processes) {
    processes.forEach(whole::remove);
  }

  /** The most that is kept of each of its streams. */
  long of(ProcessId process) {
    return whole.contains(process) ? Long.MAX_VALUE : usual;
  }
}
