package dev.mosey.node.home;

import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.ListSortKey;

/**
 * A place in a list of jobs; as text it is what a page ends with and the next one begins after.
 *
 * @param waits 0 for what runs, 1 for what waits
 * @param priority lower = sooner
 * @param share 0; older versions had the use by the job's user here
 * @param rank lower = sooner
 * @param job the job's number
 * @param position of a task, or -1
 */
record ListCursor(int waits, int priority, double share, long rank, long job, int position)
    implements ListSortKey {
  private static final int PARTS = 6;

  static ListCursor of(Job job, boolean newest) {
    if (newest) {
      return new ListCursor(0, 0, 0, -job.number(), job.number(), -1);
    }
    if (job.isRunning()) {
      return new ListCursor(0, 0, 0, job.number(), job.number(), -1);
    }
    return new ListCursor(1, job.priority(), 0, job.rank(), job.number(), -1);
  }

  ListCursor at(int newPosition) {
    return new ListCursor(waits, priority, share, rank, job, newPosition);
  }

  /** Whether a page ended in the middle of the job's tasks. */
  boolean isWithinJob() {
    return position >= 0;
  }

  @Override
  public boolean isRunning() {
    return waits == 0;
  }

  @Override
  public long number() {
    return job;
  }

  /**
   * What {@link #toString} gave.
   *
   * @throws IllegalArgumentException when it did not
   */
  static ListCursor parse(String text) {
    String[] parts = text.split("_", -1);
    try {
      if (parts.length == PARTS) {
        return new ListCursor(
            Integer.parseInt(parts[0]),
            Integer.parseInt(parts[1]),
            Double.longBitsToDouble(Long.parseLong(parts[2])),
            Long.parseLong(parts[3]),
            Long.parseLong(parts[4]),
            Integer.parseInt(parts[5]));
      }
    } catch (NumberFormatException malformed) {
      // Said below.
    }
    throw new IllegalArgumentException("invalid list cursor '" + text + "'");
  }

  @Override
  public String toString() {
    return waits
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
