package dev.mosey.protocol.job;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;

/** Computes the numeric id that users see for a job or array task. See {@link JobNumber}. */
public final class TaskNumber {
  private TaskNumber() {}

  /** Returns the number of the job or array task {@code id}, whose job has the given spec. */
  public static long of(ProcessId id, JobSpec spec) {
    if (spec.number() == null) {
      return JobNumber.of(id);
    }
    return spec.number() + (id.isElement() ? spec.array().positionOf(id.task()) + 1L : 0);
  }

  /** Returns the number of the whole job to which {@code id} belongs. */
  public static long ofJob(ProcessId id, JobSpec spec) {
    return of(id.jobId().process(ProcessId.SINGLE), spec);
  }
}
