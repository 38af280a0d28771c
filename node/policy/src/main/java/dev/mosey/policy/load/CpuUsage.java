package dev.mosey.policy.load;

import dev.mosey.protocol.job.Resources;

/**
 * A task's recent use of the CPU, including all its processes and threads. Immutable.
 *
 * @param busyCores the CPU time per second, or {@link #UNKNOWN}
 * @param wantedCores the cores that the task would use on a free machine, from its runnable threads
 * @param runnable the runnable threads in the last sample
 * @param cpuMillis the task's CPU time in that sample
 * @param atMillis the time of that sample
 */
public record CpuUsage(
    double busyCores, double wantedCores, int runnable, long cpuMillis, long atMillis) {
  /** The CPU rate of a task that has not been sampled. */
  public static final double UNKNOWN = -1;

  /** A task about which nothing is known. */
  public static final CpuUsage NONE = expecting(0);

  /** Phases of a second or two average out, and a longer one shows within about five seconds. */
  private static final double DECAY_MILLIS = 2_500;

  /** The kernel counts CPU time in steps of 10 ms, so a shorter interval says little. */
  private static final long INTERVAL_MILLIS_MIN = 500;

  /** Returns the state of a task that has wanted this many cores on its previous host. */
  public static CpuUsage expecting(double cores) {
    return new CpuUsage(UNKNOWN, cores, 0, 0, Long.MIN_VALUE);
  }

  /** Returns the state after one more sample. */
  public CpuUsage withSample(long totalCpuMillis, int runnableThreads, long nowMillis) {
    if (atMillis == Long.MIN_VALUE) {
      return new CpuUsage(busyCores, runnableThreads, runnableThreads, totalCpuMillis, nowMillis);
    }
    long intervalMillis = nowMillis - atMillis;
    if (intervalMillis < INTERVAL_MILLIS_MIN) {
      return this;
    }
    double rate = Math.max(0, totalCpuMillis - cpuMillis) / (double) intervalMillis;
    double weight = busyCores == UNKNOWN ? 1 : 1 - Math.exp(-intervalMillis / DECAY_MILLIS);
    return new CpuUsage(
        busyCores + weight * (rate - busyCores),
        wantedCores + weight * (Math.max(rate, runnableThreads) - wantedCores),
        runnableThreads,
        totalCpuMillis,
        nowMillis);
  }

  /**
   * Returns the cores with which the task counts as load: its request, or its use if that is
   * larger. Whole numbers keep sampling noise out of the load.
   */
  public double demand(Resources request) {
    double requested = Loads.demand(request);
    return wantedCores >= requested + 0.5 ? Math.max(requested, Math.rint(wantedCores)) : requested;
  }

  /** Returns the state after an interval in which the task was not allowed to run. */
  public CpuUsage skipping(long totalCpuMillis, long nowMillis) {
    return new CpuUsage(busyCores, wantedCores, 0, totalCpuMillis, nowMillis);
  }

  /** Keeps an earlier estimate until a rate is known, since a single sample may show a start-up. */
  public CpuUsage orExpected(CpuUsage earlier) {
    return busyCores == UNKNOWN
        ? new CpuUsage(UNKNOWN, earlier.wantedCores, runnable, cpuMillis, atMillis)
        : this;
  }
}
