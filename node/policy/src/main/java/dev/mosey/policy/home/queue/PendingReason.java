package dev.mosey.policy.home.queue;

import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Reason;
import java.util.Map;

/**
 * Why a task is pending, with the details that {@code mosq why} reports.
 *
 * @param reason the first reason that applies
 * @param retryAtMillis for a queued task, when the first node that refused it is tried again, in
 *     epoch milliseconds; otherwise 0
 * @param running how many tasks of the job are running
 * @param arrayLimit how many may run at once; 0 if there is no limit
 * @param jobsAhead for a queued task, the jobs before it in the queue, counted up to 10,000
 * @param refusals the nodes that cannot run the task
 * @param requiredMachine the kind of machine that can restore the task's checkpoint, or null for
 *     any
 */
public record PendingReason(
    Reason reason,
    long retryAtMillis,
    int running,
    int arrayLimit,
    int jobsAhead,
    Map<NodeName, Reason> refusals,
    MachineCompatibility requiredMachine) {

  /** Copies the map. */
  public PendingReason {
    refusals = Map.copyOf(refusals);
  }

  /** Returns the code of the reason. */
  public Cause cause() {
    return reason.cause();
  }
}
