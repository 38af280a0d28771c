package dev.mosey.policy.home.message;

import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import java.util.List;

/**
 * Assigns pending tasks of one job to a host.
 *
 * @param job the job number at this home
 * @param tasks the task positions
 * @param host the host that will run the tasks
 */
public record Assignment(long job, List<Run> tasks, HostId host) {
  /** Copies the list. */
  public Assignment {
    tasks = List.copyOf(tasks);
  }

  /** Returns the number of tasks. */
  public int size() {
    return tasks.stream().mapToInt(Run::size).sum();
  }
}
