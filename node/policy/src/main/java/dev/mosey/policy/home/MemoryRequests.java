package dev.mosey.policy.home;

import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;

/** Adjusts a task's memory request after failures or from observed usage. */
final class MemoryRequests {
  /** Caps the growth of a request, far above the memory of any node. */
  private static final double MOST_MB = 1e9;

  private MemoryRequests() {}

  /**
   * Returns the spec for a task with this many failures. If the job sets a retry memory factor, the
   * request grows with each failure.
   *
   * @return the same object if nothing changes
   */
  static JobSpec after(JobSpec spec, int failures) {
    if (spec.retryMemory() == null || failures == 0) {
      return spec;
    }
    double times = Math.pow(spec.retryMemory(), failures);
    return spec.withMemory(Math.min(MOST_MB, spec.resources().memoryMb() * times));
  }

  /** True if the memory needs of the job's later tasks are estimated from its earlier ones. */
  static boolean isLearnt(JobSpec spec) {
    return spec.array() != null && spec.kind() == Kind.COMMAND && spec.resources().memoryMb() == 0;
  }

  /**
   * Returns the spec with a memory estimate, for placement only. The estimate is neither enforced
   * nor reserved.
   */
  static JobSpec expecting(JobSpec spec, long bytes) {
    return bytes == 0 || !isLearnt(spec) ? spec : spec.withMemory(Math.ceil(bytes / 1048576.0));
  }
}
