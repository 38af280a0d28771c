package dev.mosey.protocol.api;

import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The totals for one group of finished jobs. Fields are only ever added.
 *
 * @param keys the grouping fields and their values, with {@code -} for a missing value
 * @param jobs the number of jobs, counting an array as one
 * @param tasks the number of tasks
 * @param failed the number of failed or lost tasks
 * @param cpuSeconds the total CPU time
 */
public record SumView(
    SortedMap<String, String> keys, long jobs, long tasks, long failed, double cpuSeconds) {
  /** Copies the keys. */
  public SumView {
    keys = new TreeMap<>(keys);
  }

  /** Returns the sum of these totals and others with the same keys. */
  public SumView plus(SumView other) {
    return new SumView(
        keys,
        jobs + other.jobs,
        tasks + other.tasks,
        failed + other.failed,
        cpuSeconds + other.cpuSeconds);
  }
}
