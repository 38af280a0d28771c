package dev.mosey.node.keeper;

/**
 * Computes the {@code cpu.weight} that balances workloads with their own cgroups against those that
 * share the daemon's, so that each gets CPU time in proportion to its cores.
 *
 * @param cgroup the cgroup that gets this weight, relative to the parent of the workloads' cgroups
 */
record CpuWeights(String cgroup, Formula formula) {
  /** The kernel's default {@code cpu.weight}. */
  private static final long PER_CORE = 100;

  private static final long WEIGHT_MAX = 10_000;
  private static final int NICE_DEFAULT = 5;

  /** The kernel's ratio between the weights of two adjacent nice values. */
  private static final double NICE_STEP = 1.25;

  /** Maps the cores of the workloads with cgroups, and the number of the others, to a weight. */
  interface Formula {
    long weight(double cores, long sharedCount);
  }

  /** The daemon's cgroup is a sibling of the workloads', and counts one core for the daemon. */
  static CpuWeights delegated() {
    return new CpuWeights(CgroupSetup.DAEMON_CGROUP, (_, shared) -> ofCores(1.0 + shared));
  }

  /**
   * The parent cgroup competes with the machine's slices on behalf of all its workloads.
   *
   * @param nice the workloads' nice value, which lowers the weight if it is above the default
   * @param isDaemonInSlice true if the other workloads share the fixed weight of a single slice
   */
  static CpuWeights topLevel(int nice, boolean isDaemonInSlice) {
    double share = Math.pow(NICE_STEP, -Math.max(0, nice - NICE_DEFAULT));
    return new CpuWeights(
        "",
        (cores, shared) -> ofCores(share * cores / (isDaemonInSlice ? Math.max(1, shared) : 1)));
  }

  static long ofCores(double cores) {
    return Math.clamp(Math.round(cores * PER_CORE), 1, WEIGHT_MAX);
  }
}
