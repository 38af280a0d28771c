package dev.mosey.policy.home.queue;

import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import java.util.List;
import java.util.Set;

/**
 * Tasks of one queued job that the scheduler can place now.
 *
 * @param id the job
 * @param spec the job's requirements, including node constraints
 * @param tasks the positions of the first startable tasks; may be truncated
 * @param count the total number of startable tasks, within the array's concurrency limit ({@code
 *     %MAX})
 * @param priority lower values start sooner; 0 is urgent
 * @param rank the order within one priority and user; lower values start sooner
 * @param sinceMillis when the tasks were queued, in epoch milliseconds
 * @param excludedNodes nodes that have refused the job or are excluded by the circuit breaker
 * @param failedNodes nodes on which the task has failed; used only if no other node could ever run
 *     it
 * @param requiredMachine the kind of machine that can restore the task's image, or null for any
 */
public record QueueHead(
    JobId id,
    JobSpec spec,
    List<Run> tasks,
    int count,
    int priority,
    long rank,
    long sinceMillis,
    Set<NodeName> excludedNodes,
    Set<NodeName> failedNodes,
    MachineCompatibility requiredMachine) {
  /** Copies the collections. */
  public QueueHead {
    tasks = List.copyOf(tasks);
    excludedNodes = Set.copyOf(excludedNodes);
    failedNodes = Set.copyOf(failedNodes);
  }

  /** Creates a head for tasks with no earlier failures and no image. */
  public QueueHead(
      JobId id,
      JobSpec spec,
      List<Run> tasks,
      int count,
      int priority,
      long rank,
      long sinceMillis,
      Set<NodeName> excludedNodes) {
    this(id, spec, tasks, count, priority, rank, sinceMillis, excludedNodes, Set.of(), null);
  }

  /** Returns the checks for these tasks, except the partner rules, which apply to a whole home. */
  public Eligibility eligibility() {
    return Eligibility.of(spec)
        .withCheckpoint(requiredMachine)
        .withRefusals(node ->
            excludedNodes.contains(node) ? NodeReasons.failing("refused or failed tasks") : null);
  }

  /** True if the node is eligible, and the task has not failed there. */
  public boolean prefers(NodeProfile node) {
    return !failedNodes.contains(node.name()) && eligibility().allows(node);
  }

  /** Returns a copy with different tasks. */
  public QueueHead withTasks(List<Run> newTasks, int newCount) {
    return new QueueHead(
        id,
        spec,
        newTasks,
        newCount,
        priority,
        rank,
        sinceMillis,
        excludedNodes,
        failedNodes,
        requiredMachine);
  }

  /** True if the job starts immediately, regardless of load. */
  public boolean runsNow() {
    return priority == 0 && rank < 0;
  }
}
