package dev.mosey.policy.home;

import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;

/** For how much memory a task asks that is not as its job was at first. */
final class MemoryRequests {
  /** No node has so much, and no more is asked for. */
  private static final double MOST_MB = 1e9;

  private MemoryRequests() {}

  /**
   * What a host is told of a task that has failed so often: more memory each time if its user wants
   * that.
   *
   * @return the same object when nothing is other than for the whole job
   */
  static JobSpec after(JobSpec spec, int failures) {
    if (spec.retryMemory() == null || failures == 0) {
      return spec;
    }
    double times = Math.pow(spec.retryMemory(), failures);
    return spec.withMemory(Math.min(MOST_MB, spec.resources().memoryMb() * times));
  }

  /** Whether it is looked at what tasks of this job use, for those after them. */
  static boolean isLearnt(JobSpec spec) {
    return spec.array() != null && spec.kind() == Kind.COMMAND && spec.resources().memoryMb() == 0;
  }

  /** For finding a node: a limit this is not, and nothing is set aside for it. */
  static JobSpec expecting(JobSpec spec, long bytes) {
    return bytes == 0 || !isLearnt(spec) ? spec : spec.withMemory(Math.ceil(bytes / 1048576.0));
  }
}
