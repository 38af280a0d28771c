package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.Resources;

/**
 * A host's backfill reservation for one job. An {@link Invitation} offers only the capacity that
 * this job does not need. The rest is for the job itself, and for tasks that are certain to finish
 * before it can start.
 *
 * @param job the job that holds the reservation
 * @param waitedMillis how long the job has been pending
 * @param free all free resources, including the reserved ones
 * @param slots all free slots, including the reserved ones
 * @param startsInMillis the maximum time until running tasks free enough capacity; {@link #UNKNOWN}
 *     if one of them has no time limit
 * @param slackMillis the part of that time for which a multi-node job waits only for other hosts
 */
public record KeptRoom(
    JobId job,
    long waitedMillis,
    Resources free,
    int slots,
    long startsInMillis,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) long slackMillis) {
  /** The value of {@code startsInMillis} when the start time cannot be predicted. */
  public static final long UNKNOWN = -1;

  /** Creates the reservation of a single-node job. */
  public KeptRoom(JobId job, long waitedMillis, Resources free, int slots, long startsInMillis) {
    this(job, waitedMillis, free, slots, startsInMillis, 0);
  }

  /** Returns a copy with this free capacity. */
  public KeptRoom withFree(Resources newFree, int newSlots) {
    return new KeptRoom(job, waitedMillis, newFree, newSlots, startsInMillis, slackMillis);
  }
}
