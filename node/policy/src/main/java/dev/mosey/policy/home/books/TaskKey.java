package dev.mosey.policy.home.books;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;

/**
 * Identifies a task within one home.
 *
 * @param job the job number
 * @param position the task's zero-based position in the job
 * @param share the index of one node of a multi-node task; 0 also stands for the whole task
 */
public record TaskKey(long job, int position, int share) implements Comparable<TaskKey> {
  /** Creates the key of a whole task. */
  public TaskKey(long job, int position) {
    this(job, position, 0);
  }

  /** Returns the key of the same task on the node with this index. */
  public TaskKey withShare(int index) {
    return new TaskKey(job, position, index);
  }

  @Override
  public int compareTo(TaskKey other) {
    int byJob = Long.compare(job, other.job);
    int byTask = byJob != 0 ? byJob : Integer.compare(position, other.position);
    return byTask != 0 ? byTask : Integer.compare(share, other.share);
  }

  /** Returns the process ID of the task at a position in {@code job}. */
  public static ProcessId processId(NodeName home, Job job, int position) {
    return new ProcessId(home, job.number(), job.indexOf(position));
  }
}
