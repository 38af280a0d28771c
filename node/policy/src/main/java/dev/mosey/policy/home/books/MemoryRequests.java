package dev.mosey.policy.home.books;

import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;

/** Adjusts a task's memory request after failures or from observed usage. */
public final class MemoryRequests {
  /** Caps the growth of a request, far above the memory of any node. */
  private static final double MEMORY_MB_MAX = 1e9;

  private MemoryRequests() {}

  /**
   * Returns the spec for a task with this many failures. If the job sets a retry memory factor, the
   * request grows with each failure.
   *
   * @return the same object if nothing changes
   */
  public static JobSpec afterFailures(JobSpec spec, int failures) {
    if (spec.retryMemory() == null || failures == 0) {
      return spec;
    }
    double factor = Math.pow(spec.retryMemory(), failures);
    return spec.withMemory(Math.min(MEMORY_MB_MAX, spec.resources().memoryMb() * factor));
  }

  /** True if the memory needs of the job's later tasks are estimated from its earlier ones. */
  public static boolean usesEstimate(JobSpec spec) {
    return spec.array() != null
        && !spec.options().isMultiNode()
        && spec.kind() == Kind.COMMAND
        && spec.resources().memoryMb() == 0;
  }

  /**
   * Returns the spec with a memory estimate, for placement only. The estimate is neither enforced
   * nor reserved.
   */
  public static JobSpec withEstimate(JobSpec spec, long bytes) {
    return bytes == 0 || !usesEstimate(spec) ? spec : spec.withMemory(Math.ceil(bytes / 1048576.0));
  }
}
