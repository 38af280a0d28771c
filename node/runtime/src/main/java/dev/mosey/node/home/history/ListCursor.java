package dev.mosey.node.home.history;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.ListSortKey;

/**
 * A position in a job listing. Its string form is the pagination cursor.
 *
 * @param stateGroup 0 for running jobs, 1 for pending jobs
 * @param priority lower values sort first
 * @param share always 0; older versions stored the user's fair-share usage here
 * @param rank lower values sort first
 * @param job the job number
 * @param position the task's position in the array, or -1
 */
public record ListCursor(
    int stateGroup, int priority, double share, long rank, long job, int position)
    implements ListSortKey {
  private static final int FIELD_COUNT = 6;
  private static final int RUNNING = 0;
  private static final int PENDING = 1;
  private static final int WHOLE_JOB = -1;

  public static ListCursor of(Job job, boolean newestFirst) {
    if (newestFirst) {
      return ofJob(job, RUNNING, /* priority= */ 0, /* rank= */ -job.number());
    }
    if (job.isRunning()) {
      return ofJob(job, RUNNING, /* priority= */ 0, /* rank= */ job.number());
    }
    return ofJob(job, PENDING, job.priority(), job.rank());
  }

  private static ListCursor ofJob(Job job, int stateGroup, int priority, long rank) {
    return new ListCursor(stateGroup, priority, /* share= */ 0, rank, job.number(), WHOLE_JOB);
  }

  public ListCursor withPosition(int newPosition) {
    return new ListCursor(stateGroup, priority, share, rank, job, newPosition);
  }

  /** True if the page ended within the tasks of an array. */
  public boolean isWithinJob() {
    return position >= 0;
  }

  @Override
  public boolean isRunning() {
    return stateGroup == RUNNING;
  }

  @Override
  public long number() {
    return job;
  }

  /**
   * Parses the output of {@link #toString}.
   *
   * @throws IllegalArgumentException if the text is not a valid cursor
   */
  public static ListCursor parse(String text) {
    String[] parts = text.split("_", -1);
    try {
      if (parts.length == FIELD_COUNT) {
        return new ListCursor(
            Integer.parseInt(parts[0]),
            Integer.parseInt(parts[1]),
            Double.longBitsToDouble(Long.parseLong(parts[2])),
            Long.parseLong(parts[3]),
            Long.parseLong(parts[4]),
            Integer.parseInt(parts[5]));
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw new IllegalArgumentException("invalid list cursor '" + text + "'");
  }

  @Override
  public String toString() {
    return stateGroup
        + "_"
        + priority
        + "_"
        + Double.doubleToLongBits(share)
        + "_"
        + rank
        + "_"
        + job
        + "_"
        + position;
  }
}
