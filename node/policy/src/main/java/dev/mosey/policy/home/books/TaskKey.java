package dev.mosey.policy.home.books;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;

/**
 * Identifies a task within one home.
 *
 * @param job the job number
 * @param position the task's zero-based position in the job
 */
public record TaskKey(long job, int position) implements Comparable<TaskKey> {
  @Override
  public int compareTo(TaskKey other) {
    int byJob = Long.compare(job, other.job);
    return byJob != 0 ? byJob : Integer.compare(position, other.position);
  }

  /** Returns the process ID of the task at a position in {@code job}. */
  public static ProcessId processId(NodeName home, Job job, int position) {
    return new ProcessId(home, job.number(), job.indexOf(position));
  }
}
