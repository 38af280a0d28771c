package dev.mosey.policy.host;

import dev.mosey.policy.balance.WriteRate;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.load.CpuUsage;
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
 * @param cpuUsage the recent use of the CPU
 * @param rssBytes the resident memory; for an arriving task, the memory that is yet to come
 * @param imageBytes the size of the latest image, or an estimate
 * @param dirtyBytes the bytes changed since the previous image; the full size if unknown
 * @param fileUse how the guest uses its home's files
 * @param forced true if the task was started regardless of free slots
 * @param code the instruction sets that a live command was last seen to use
 * @param writeRate the measurement for a task that migrates directly, or null
 * @param isCopying true while the task migrates directly
 */
public record GuestView(
    ProcessId id,
    int incarnation,
    JobSpec spec,
    GuestActivity phase,
    long arrivedAtMillis,
    CpuUsage cpuUsage,
    long rssBytes,
    long imageBytes,
    long dirtyBytes,
    FileUse fileUse,
    boolean forced,
    InstructionUse code,
    WriteRate writeRate,
    boolean isCopying) {
  /** Creates a view of a guest whose rate of change is unknown. */
  public GuestView(
      ProcessId id,
      int incarnation,
      JobSpec spec,
      GuestActivity phase,
      long arrivedAtMillis,
      CpuUsage cpuUsage,
      long rssBytes,
      long imageBytes) {
    this(
        id,
        incarnation,
        spec,
        phase,
        arrivedAtMillis,
        cpuUsage,
        rssBytes,
        imageBytes,
        imageBytes,
        FileUse.ORDINARY,
        /* forced= */ false,
        InstructionUse.BASIC,
        /* writeRate= */ null,
        /* isCopying= */ false);
  }

  /** Returns the cores with which the guest counts as load. */
  public double demand() {
    return cpuUsage.demand(spec.resources());
  }
}
