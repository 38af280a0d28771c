package dev.mosey.node.home;

import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.job.Staging;
import java.nio.file.Path;
import java.util.List;

/** Creates modified copies of job specs. */
public final class SpecVariants {
  private SpecVariants() {}

  static JobSpec withOutputFiles(JobSpec spec, String stdoutFile, String stderrFile) {
    return copy(spec, spec.priority(), spec.user(), stdoutFile, stderrFile);
  }

  static JobSpec withOutputFiles(JobSpec spec, String stdoutFile, String stderrFile, Blob env) {
    return copy(spec, spec.priority(), spec.user(), stdoutFile, stderrFile, null, List.of(), env);
  }

  /** Returns the spec as submitted by sbatch, with the given output file. */
  public static JobSpec asSlurmJob(JobSpec spec, String stdoutFile) {
    return asSlurmJob(spec, stdoutFile, new SlurmSpec(null, null, null, null, null));
  }

  public static JobSpec asSlurmJob(JobSpec spec, String stdoutFile, SlurmSpec slurm) {
    return new JobSpec(
        spec.kind(),
        spec.name(),
        spec.user(),
        spec.command(),
        spec.cwd(),
        spec.resources(),
        spec.priority(),
        spec.array(),
        null,
        null,
        null,
        stdoutFile,
        null,
        0,
        spec.graceMillis(),
        spec.leaseMillis(),
        0,
        spec.move(),
        spec.nodeLoss(),
        false,
        List.of(),
        List.of(),
        List.of(),
        0,
        null,
        null,
        0,
        null,
        null,
        0,
        null,
        null,
        slurm,
        null);
  }

  static JobSpec withPriority(JobSpec spec, int priority) {
    return copy(spec, priority, spec.user(), spec.stdoutFile(), spec.stderrFile());
  }

  static JobSpec withUser(JobSpec spec, String user) {
    return copy(spec, spec.priority(), user, spec.stdoutFile(), spec.stderrFile());
  }

  static JobSpec withEntries(JobSpec spec, Blob entries) {
    return copy(spec, spec.priority(), spec.user(), null, null, entries, spec.after(), spec.env());
  }

  public static JobSpec withDependency(JobSpec spec, After dependency) {
    return copy(
        spec,
        spec.priority(),
        spec.user(),
        null,
        null,
        spec.entries(),
        List.of(dependency),
        spec.env());
  }

  /**
   * Returns a copy with the given working directory, file staging and notification target. The last
   * two may be null.
   */
  public static JobSpec withStagingAndNotify(
      JobSpec spec, Path cwd, Staging staging, String notifyTarget) {
    return new JobSpec(
        spec.kind(),
        spec.name(),
        spec.user(),
        spec.command(),
        cwd.toString(),
        spec.resources(),
        spec.priority(),
        spec.array(),
        null,
        null,
        null,
        null,
        null,
        0,
        spec.graceMillis(),
        spec.leaseMillis(),
        0,
        spec.move(),
        spec.nodeLoss(),
        false,
        List.of(),
        List.of(),
        List.of(),
        0,
        null,
        null,
        0,
        null,
        null,
        0,
        staging,
        notifyTarget);
  }

  private static JobSpec copy(
      JobSpec spec, int priority, String user, String stdoutFile, String stderrFile) {
    return copy(
        spec, priority, user, stdoutFile, stderrFile, spec.entries(), spec.after(), spec.env());
  }

  private static JobSpec copy(
      JobSpec spec,
      int priority,
      String user,
      String stdoutFile,
      String stderrFile,
      Blob entries,
      List<After> dependencies,
      Blob env) {
    return new JobSpec(
        spec.kind(),
        spec.name(),
        user,
        spec.command(),
        spec.cwd(),
        spec.resources(),
        priority,
        spec.array(),
        entries,
        env,
        spec.stdin(),
        stdoutFile,
        stderrFile,
        spec.timeLimitMillis(),
        spec.graceMillis(),
        spec.leaseMillis(),
        spec.retries(),
        spec.move(),
        spec.nodeLoss(),
        spec.lock(),
        spec.on(),
        spec.not(),
        dependencies,
        spec.beginMillis(),
        spec.jar(),
        spec.className());
  }
}
