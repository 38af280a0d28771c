package dev.mosey.protocol.id;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;

/**
 * The id of a task: {@code alpha.17}, or {@code alpha.17.3} for index 3 of an array. Unrelated to
 * operating system process ids.
 *
 * @param home the node that keeps the job's records
 * @param job the job's number at that home, starting at 1
 * @param task the non-negative array index as the user specified it, or {@link #SINGLE}
 */
public record ProcessId(NodeName home, long job, int task) implements Comparable<ProcessId> {
  /** The task index of a job that is not an array. */
  public static final int SINGLE = -1;

  /** Validates the job number and task index. */
  public ProcessId {
    if (job < 1 || task < SINGLE) {
      throw new IllegalArgumentException("invalid task ID: job " + job + ", task " + task);
    }
  }

  /**
   * Parses an id such as {@code alpha.17} or {@code alpha.17.3}.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  @JsonCreator
  public static ProcessId parse(String text) {
    String[] parts = text.split("\\.", -1);
    if (parts.length < 2 || parts.length > 3) {
      throw malformed(text);
    }
    try {
      int task = parts.length == 3 ? Integer.parseUnsignedInt(parts[2]) : SINGLE;
      return new ProcessId(NodeName.of(parts[0]), Long.parseUnsignedLong(parts[1]), task);
    } catch (IllegalArgumentException e) {
      throw malformed(text);
    }
  }

  private static IllegalArgumentException malformed(String text) {
    return new IllegalArgumentException(
        "invalid ID '" + text + "': expected NODE.NUMBER, e.g. alpha.17 or alpha.17.3");
  }

  /** True if this is an array task. */
  public boolean isElement() {
    return task != SINGLE;
  }

  /** Returns the id of the task's job. */
  public JobId jobId() {
    return new JobId(home, job);
  }

  @Override
  public int compareTo(ProcessId other) {
    int byJob = jobId().compareTo(other.jobId());
    return byJob != 0 ? byJob : Integer.compare(task, other.task);
  }

  @JsonValue
  @Override
  public String toString() {
    return isElement() ? home + "." + job + "." + task : home + "." + job;
  }
}
