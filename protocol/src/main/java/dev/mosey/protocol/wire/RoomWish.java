package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.Resources;

/**
 * A reservation request: asks a host to reserve capacity for the first job in a home's queue that
 * fits on no host. The home's next {@link Enquiry} replaces it, and it expires if none arrives.
 *
 * @param job the job's id
 * @param request the resources of one of its tasks
 * @param priority lower values run first
 * @param waitedMillis how long the job has been pending
 * @param user the job's owner; null from nodes that do not report it
 * @param joint null unless the job needs reservations on several hosts at once
 */
public record RoomWish(
    JobId job,
    Resources request,
    int priority,
    long waitedMillis,
    @JsonInclude(JsonInclude.Include.NON_NULL) String user,
    @JsonInclude(JsonInclude.Include.NON_NULL) Joint joint) {
  /**
   * The values that a home sends to all hosts of a multi-node job, so that they rank it alike.
   *
   * @param usage the user's fair-share usage
   * @param sinceMillis when the home first made the request, in epoch milliseconds
   * @param startsInMillis the latest of the hosts' own estimates; until then, all may backfill
   */
  public record Joint(double usage, long sinceMillis, long startsInMillis) {}

  /** Creates a request for a single host. */
  public RoomWish(JobId job, Resources request, int priority, long waitedMillis, String user) {
    this(job, request, priority, waitedMillis, user, /* joint= */ null);
  }

  /** Creates a request without a user. */
  public RoomWish(JobId job, Resources request, int priority, long waitedMillis) {
    this(job, request, priority, waitedMillis, /* user= */ null);
  }
}
