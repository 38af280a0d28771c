package dev.mosey.policy.host;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;

/**
 * A guest as the scheduler sees it.
 *
 * @param id the task
 * @param incarnation the attempt number
 * @param spec the job specification
 * @param phase the current phase
 * @param arrivedAtMillis the arrival time on this node, in epoch milliseconds
 * @param cpuMillis the CPU time used on this node
 * @param rssBytes the resident memory
 * @param imageBytes the size of the latest image, or an estimate
 * @param dirtyBytes the bytes changed since the previous image; the full size if unknown
 * @param fileUse how the guest uses its home's files
 */
public record GuestView(
    ProcessId id,
    int incarnation,
    JobSpec spec,
    GuestActivity phase,
    long arrivedAtMillis,
    long cpuMillis,
    long rssBytes,
    long imageBytes,
    long dirtyBytes,
    FileUse fileUse) {
  /** Creates a view of a guest whose rate of change is unknown. */
  public GuestView(
      ProcessId id,
      int incarnation,
      JobSpec spec,
      GuestActivity phase,
      long arrivedAtMillis,
      long cpuMillis,
      long rssBytes,
      long imageBytes) {
    this(
        id,
        incarnation,
        spec,
        phase,
        arrivedAtMillis,
        cpuMillis,
        rssBytes,
        imageBytes,
        imageBytes,
        FileUse.ORDINARY);
  }
}
