package dev.mosey.node.keeper;

/**
 * A workload's exit status. Times and memory cover all its processes, and are 0 if unknown.
 *
 * @param signalled true if a signal terminated the main process
 * @param value the exit code (0 to 255) or the signal number
 * @param userMicros the user CPU time
 * @param systemMicros the system CPU time
 * @param peakRssBytes the largest RSS of any one process
 * @param sentSignals bit n - 1 is set if signal n may have been sent before the main process exited
 * @param leftoversKilled the number of programs that were still running at the exit and were killed
 */
public record WorkloadExit(
    boolean signalled,
    int value,
    long userMicros,
    long systemMicros,
    long peakRssBytes,
    long sentSignals,
    int leftoversKilled) {
  private static final long ALL_SIGNALS = -1;

  /** Creates an exit from a keeper that tracks neither sent signals nor leftover programs. */
  public WorkloadExit(
      boolean signalled, int value, long userMicros, long systemMicros, long peakRssBytes) {
    this(signalled, value, userMicros, systemMicros, peakRssBytes, ALL_SIGNALS, 0);
  }

  /** Returns true if the signal may have contributed to the exit. */
  public boolean mayHaveReceived(int signal) {
    return (sentSignals >>> (signal - 1) & 1) == 1;
  }

  /** Returns the status as a shell reports it: the exit code, or 128 plus the signal number. */
  public int shellStatus() {
    return signalled ? 128 + value : value;
  }
}
