package dev.mosey.node.host.workload;

import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * Describes the attempt that a workload runs. All blobs that it refers to are local.
 *
 * @param id the task
 * @param incarnation the attempt number
 * @param earlierRuns how many earlier attempts may have started
 * @param spec the job specification
 * @param image the image to resume from, or null to start from the beginning
 * @param entry the line of {@code --each-line}, or null
 * @param environment the submitted environment
 * @param cwd the working directory, unless the job has staged files
 * @param devices the assigned devices, by resource
 * @param directory the attempt's own directory on this host
 * @param files the mount of the home's files, or null
 * @param snapshot the installed software, or null for this machine's
 */
public record WorkloadRequest(
    ProcessId id,
    int incarnation,
    int earlierRuns,
    JobSpec spec,
    Image image,
    String entry,
    Map<String, String> environment,
    Path cwd,
    Map<String, List<String>> devices,
    Path directory,
    MountedFiles.MountRequest files,
    JobSoftware.View snapshot) {

  /** Returns this request for another task of the same array, or for another directory. */
  public WorkloadRequest forTask(StartWorkload task, Path taskDirectory) {
    return new WorkloadRequest(
        task.id(),
        task.incarnation(),
        task.earlierRuns(),
        task.spec(),
        image,
        task.entry(),
        environment,
        cwd,
        devices,
        taskDirectory,
        files,
        snapshot);
  }

  /** True for a lane, and for the task that has taken it over. */
  public boolean hasLaneDirectory() {
    return directory.getFileName().toString().startsWith(GuestFiles.LANE_PREFIX);
  }

  /** Returns the path under which the program finds a file of this host. */
  public Path visiblePath(Path path) {
    return files == null ? path : files.mount().visiblePath(path.toAbsolutePath());
  }

  /** Returns the directory that migrates with a command in the mode {@code live}. */
  public Path privateDirectory() {
    return directory.resolve("travels");
  }

  /** Gives the keeper the lease deadline on the boot clock; 0 removes the lease. */
  public void applyLease(KeeperWorkload workload, long leaseBootMillis) {
    if (leaseBootMillis == 0) {
      workload.clearLease();
    } else if (spec.survivesLeaseExpiry()) {
      workload.suspendAt(leaseBootMillis);
    } else {
      workload.leaseUntil(leaseBootMillis);
    }
  }

  /** Returns whether the attempt must wait for a renewal of this lease. */
  public boolean awaitsRenewal(long leaseBootMillis, long nowBootMillis) {
    return spec.survivesLeaseExpiry() && leaseBootMillis != 0 && nowBootMillis >= leaseBootMillis;
  }
}
