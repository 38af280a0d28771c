package dev.mosey.protocol.id;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;

/**
 * The id of a job: {@code alpha.17} is the 17th job submitted to the home alpha.
 *
 * @param home the node that keeps the job's records
 * @param number starts at 1, increases, and is never reused by this home
 */
public record JobId(NodeName home, long number) implements Comparable<JobId> {
  /** Checks that the number is positive. */
  public JobId {
    if (number < 1) {
      throw new IllegalArgumentException("a job number must be at least 1, was " + number);
    }
  }

  /**
   * Parses an id such as {@code alpha.17}.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  @JsonCreator
  public static JobId parse(String text) {
    ProcessId id = ProcessId.parse(text);
    if (id.isElement()) {
      throw new IllegalArgumentException("'" + text + "' is an array task, not a job");
    }
    return id.jobId();
  }

  /**
   * Returns the id of the task with this array index. Pass {@link ProcessId#SINGLE} for a job that
   * is not an array.
   */
  public ProcessId process(int task) {
    return new ProcessId(home, number, task);
  }

  @Override
  public int compareTo(JobId other) {
    int byHome = home.compareTo(other.home);
    return byHome != 0 ? byHome : Long.compare(number, other.number);
  }

  @JsonValue
  @Override
  public String toString() {
    return home + "." + number;
  }
}
