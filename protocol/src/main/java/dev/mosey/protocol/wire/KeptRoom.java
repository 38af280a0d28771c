package dev.mosey.protocol.wire;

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
 */
public record KeptRoom(
    JobId job, long waitedMillis, Resources free, int slots, long startsInMillis) {
  /** The value of {@code startsInMillis} when the start time cannot be predicted. */
  public static final long UNKNOWN = -1;
}
