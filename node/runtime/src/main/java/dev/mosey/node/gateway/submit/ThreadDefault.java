package dev.mosey.node.gateway.submit;

import dev.mosey.node.gateway.query.NodeBlobs;
import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.software.ProgramFinder;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.job.ThreadVariables;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** Decides whether a job's tasks get {@link ThreadVariables}. */
public record ThreadDefault(Users users, NodeBlobs blobs, Executor blockingExecutor) {
  /** A script on a stalled mount does not delay the submission further. */
  private static final long TIMEOUT_SECONDS = 3;

  private static final Pattern ASSIGNMENT =
      Pattern.compile("(?<![^\\s;&|(])OMP_NUM_THREADS=[\"']?([^\\s;\"']*)");

  /** Blocks. */
  JobSpec apply(SubmitRequest request, JobSpec spec) {
    Map<String, String> environment = Objects.requireNonNullElse(request.env(), Map.of());
    SlurmSpec slurm = spec.slurm();
    boolean isExplicit = slurm == null ? setsCores(request) : slurm.cpusPerTask() != null;
    if (!isExplicit || spec.kind() != Kind.COMMAND || ThreadVariables.areOverridden(environment)) {
      return spec;
    }
    if (slurm != null && setsCountForSteps(spec)) {
      return spec;
    }
    // Otherwise each rank of a launcher would get the whole job's count.
    boolean isCountPerRank =
        slurm != null && slurm.ntasks() != null && slurm.ntasks() > spec.options().nodeCount();
    boolean mayBeDivided =
        !isCountPerRank
            && (spec.resources().cores() > 1 || spec.resources().exclusive())
            && CompletableFuture.supplyAsync(() -> startsRanks(spec, environment), blockingExecutor)
                .completeOnTimeout(true, TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .join();
    return spec.toBuilder().options(spec.options().withThreads(!mayBeDivided)).build();
  }

  /** Decides again if an update sets the cores. */
  CompletableFuture<JobSpec> afterUpdate(SubmitRequest changes, JobSpec spec) {
    return setsCores(changes)
        ? CompletableFuture.supplyAsync(() -> apply(changes, spec), blockingExecutor)
        : CompletableFuture.completedFuture(spec);
  }

  private static boolean setsCores(SubmitRequest request) {
    return request.resources() != null && request.resources().containsKey(Resources.CORES);
  }

  private boolean startsRanks(JobSpec spec, Map<String, String> environment) {
    try {
      String script = readScript(spec);
      return users.callAs(
          spec.user(),
          () ->
              ProgramFinder.startsRanks(
                  spec.command(),
                  script,
                  Path.of(spec.cwd()),
                  environment.getOrDefault("PATH", CommandLine.PATH_DEFAULT)));
    } catch (IOException | InvalidPathException unusable) {
      return true; // Without the variables, the job runs as it would outside Mosey.
    }
  }

  /** True if the script may assign the default's value, which a step would then replace. */
  private boolean setsCountForSteps(JobSpec spec) {
    try {
      String code = Objects.requireNonNullElse(readScript(spec), String.join(" ", spec.command()));
      return code.contains("srun")
          && ASSIGNMENT
              .matcher(code.replaceAll("(?<!\\S)#.*", ""))
              .results()
              .map(match -> match.group(1))
              .anyMatch(
                  value ->
                      value.matches("\\d+")
                          ? value.equals(spec.slurm().cpusPerTask().toString())
                          : !value.contains("OMP_NUM_THREADS"));
    } catch (IOException unreadable) {
      return false;
    }
  }

  private String readScript(JobSpec spec) throws IOException {
    return spec.script() == null
        ? null
        : blobs.readStart(spec.script(), ProgramFinder.SCRIPT_BYTES_MAX);
  }
}
