package dev.mosey.sim.cluster;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import java.util.List;

/** Builds minimal job specifications for the simulator and the explorer. */
public final class PlainJob {
  /** The default job priority. */
  public static final int PRIORITY = 50;

  /** Mirrors the daemon's default for {@code --grace}. */
  private static final long GRACE_MILLIS = 30_000;

  private PlainJob() {}

  /** Returns a specification without files, dependencies or a time limit. */
  public static JobSpec of(
      String command,
      Resources request,
      long graceMillis,
      long leaseMillis,
      MoveMode moveMode,
      NodeLoss nodeLoss) {
    return of("u", command, request, graceMillis, leaseMillis, moveMode, nodeLoss);
  }

  /** Returns the specification of a batch job, which is an array if it has independent tasks. */
  static JobSpec of(BatchJob job, Resources request) {
    return of(
            job.user(),
            "true",
            request.times(job.nodeCount()),
            GRACE_MILLIS,
            SimulatedCluster.LEASE_MILLIS,
            MoveMode.CHECKPOINT,
            NodeLoss.RESTART)
        .toBuilder()
        .timeLimitMillis(job.timeLimitMillis())
        .options(JobOptions.NONE.withNodeCount(job.nodeCount()))
        .array(job.taskCount() > job.nodeCount() ? ArraySpec.parse("1-" + job.taskCount()) : null)
        .build();
  }

  private static JobSpec of(
      String user,
      String command,
      Resources request,
      long graceMillis,
      long leaseMillis,
      MoveMode moveMode,
      NodeLoss nodeLoss) {
    return new JobSpec(
        Kind.COMMAND,
        /* name= */ "",
        user,
        List.of(command),
        "/",
        request,
        PRIORITY,
        /* array= */ null,
        /* entries= */ null,
        /* env= */ null,
        /* stdin= */ null,
        /* stdoutFile= */ null,
        /* stderrFile= */ null,
        /* timeLimitMillis= */ 0,
        graceMillis,
        leaseMillis,
        /* retries= */ 0,
        moveMode,
        nodeLoss,
        /* lock= */ false,
        /* on= */ List.of(),
        /* not= */ List.of(),
        /* after= */ List.of(),
        /* beginMillis= */ 0,
        /* jar= */ null,
        /* className= */ null);
  }
}
