package dev.mosey.policy.home.message;

import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.NodeShare;
import java.util.List;

/**
 * Assigns pending tasks of one job to a host.
 *
 * @param job the job number at this home
 * @param tasks the task positions
 * @param host the host that will run the tasks
 * @param shares all nodes of one multi-node task, starting with the host; otherwise empty
 */
public record Assignment(long job, List<Run> tasks, HostId host, List<NodeShare> shares) {
  /** Copies the list. */
  public Assignment {
    tasks = List.copyOf(tasks);
  }

  /** Assigns single-node tasks. */
  public Assignment(long job, List<Run> tasks, HostId host) {
    this(job, tasks, host, List.of());
  }

  /** Returns all assigned hosts. */
  public List<HostId> hosts() {
    return shares.isEmpty() ? List.of(host) : shares.stream().map(NodeShare::host).toList();
  }

  /** Returns the number of tasks. */
  public int size() {
    return tasks.stream().mapToInt(Run::size).sum();
  }
}
