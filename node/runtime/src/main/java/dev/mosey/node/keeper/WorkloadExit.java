package dev.mosey.node.keeper;

/**
 * How a body ended. The times and the memory are those of all its processes, 0 where the keeper
 * can't know.
 *
 * @param signalled whether a signal ended its first process
 * @param value the exit status, 0 to 255, or the number of the signal
 * @param userMicros CPU time in its own code
 * @param systemMicros CPU time in the kernel
 * @param peakRssBytes the largest resident size of one of its processes
 * @param heard bit n - 1 is set when signal n may have come before its first process had ended
 * @param endedWithIt how many programs that it had started still ran, and were ended with it
 */
public record WorkloadExit(
    boolean signalled,
    int value,
    long userMicros,
    long systemMicros,
    long peakRssBytes,
    long heard,
    int endedWithIt) {
  private static final long ALL = -1;

  /** From a keeper that knows neither what was heard nor what was left. */
  public WorkloadExit(
      boolean signalled, int value, long userMicros, long systemMicros, long peakRssBytes) {
    this(signalled, value, userMicros, systemMicros, peakRssBytes, ALL, 0);
  }

  /** Whether this signal may have had a part in its end. */
  public boolean hasHeard(int signal) {
    return (heard >>> (signal - 1) & 1) == 1;
  }

  /** What a shell would report: the status, or 128 + signal. */
  public int shellStatus() {
    return signalled ? 128 + value : value;
  }
}
