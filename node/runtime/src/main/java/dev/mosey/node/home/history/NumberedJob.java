package dev.mosey.node.home.history;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import java.util.Optional;

/**
 * The assigned numbers of one job: {@code first} for the job, and the following ones for its array
 * tasks.
 *
 * @param array the job's indices, or null if it is not an array
 */
public record NumberedJob(JobId id, long first, ArraySpec array) {
  /** The view must have a number. */
  public static NumberedJob of(JobView job) {
    return new NumberedJob(
        JobId.parse(job.id()),
        job.number(),
        job.array() == null ? null : ArraySpec.parse(job.array()));
  }

  public long last() {
    return first + (array == null ? 0 : array.size());
  }

  /** Returns the job or array task that has the number, if any. */
  public Optional<ProcessId> resolve(long number) {
    if (number < first || number > last()) {
      return Optional.empty();
    }
    return Optional.of(
        id.process(number == first ? ProcessId.SINGLE : array.indexAt((int) (number - first - 1))));
  }
}
