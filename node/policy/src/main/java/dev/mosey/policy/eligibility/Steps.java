package dev.mosey.policy.eligibility;

import dev.mosey.protocol.job.JobSpec;
import org.jspecify.annotations.NullMarked;

/** Recognizes the commands of {@code srun --jobid} and {@code mosq exec}. */
@NullMarked
public final class Steps {
  private Steps() {}

  /** True if the job runs beside another task, wherever that task runs. */
  public static boolean isStep(JobSpec spec) {
    return spec.attached() != null && spec.attached().beside() != null;
  }
}
