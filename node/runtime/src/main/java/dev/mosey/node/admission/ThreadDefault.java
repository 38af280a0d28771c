package dev.mosey.node.admission;

import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.job.ThreadVariables;
import org.jspecify.annotations.NullUnmarked;

/** Decides whether a job's tasks get {@link ThreadVariables}. */
@NullUnmarked
final class ThreadDefault {
  private ThreadDefault() {}

  /** Blocks. */
  static JobSpec apply(SubmitRequest request, JobSpec spec, JobInputs inputs) {
    SlurmSpec slurm = spec.slurm();
    boolean isExplicit = slurm == null ? setsCores(request) : slurm.cpusPerTask() != null;
    if (!isExplicit
        || spec.kind() != Kind.COMMAND
        || ThreadVariables.areOverridden(inputs.environment())) {
      return spec;
    }
    // A step would take the same value for the default, and replace it.
    if (slurm != null && inputs.scan().maySetThreadsOfSteps(slurm.cpusPerTask())) {
      return spec;
    }
    // Otherwise each rank of a launcher would get the whole job's count.
    boolean isCountPerRank =
        slurm != null && slurm.ntasks() != null && slurm.ntasks() > spec.options().nodeCount();
    boolean mayBeDivided =
        !isCountPerRank
            && (spec.resources().cores() > 1 || spec.resources().exclusive())
            && inputs.scan().mayStartRanks();
    return spec.toBuilder().options(spec.options().withThreads(!mayBeDivided)).build();
  }

  static boolean setsCores(SubmitRequest request) {
    return request.resources() != null && request.resources().containsKey(Resources.CORES);
  }
}
