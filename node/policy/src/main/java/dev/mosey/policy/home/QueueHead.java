package dev.mosey.policy.home;

import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.balance.NodeState;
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
 * @param avoid nodes that have refused the job or are excluded by the circuit breaker
 * @param shun nodes on which the task has failed; used only if no other node could ever run it
 * @param needs the kind of machine that can restore the task's image, or null for any
 */
public record QueueHead(
    JobId id,
    JobSpec spec,
    List<Run> tasks,
    int count,
    int priority,
    long rank,
    long sinceMillis,
    Set<NodeName> avoid,
    Set<NodeName> shun,
    MachineCompatibility needs) {
  /** Copies the collections. */
  public QueueHead {
    tasks = List.copyOf(tasks);
    avoid = Set.copyOf(avoid);
    shun = Set.copyOf(shun);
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
      Set<NodeName> avoid) {
    this(id, spec, tasks, count, priority, rank, sinceMillis, avoid, Set.of(), null);
  }

  /** True if the node is excluded for this job or cannot restore the task's image. */
  public boolean avoids(NodeState node) {
    return avoid.contains(node.name()) || needs != null && needs.obstacle(node) != null;
  }

  /** Returns a copy with different tasks. */
  public QueueHead with(List<Run> otherTasks, int otherCount) {
    return new QueueHead(
        id, spec, otherTasks, otherCount, priority, rank, sinceMillis, avoid, shun, needs);
  }

  /** True if the job starts immediately, regardless of load. */
  public boolean now() {
    return priority == 0 && rank < 0;
  }
}
