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
 */
public record RoomWish(
    JobId job,
    Resources request,
    int priority,
    long waitedMillis,
    @JsonInclude(JsonInclude.Include.NON_NULL) String user) {
  /** Creates a request without a user. */
  public RoomWish(JobId job, Resources request, int priority, long waitedMillis) {
    this(job, request, priority, waitedMillis, /* user= */ null);
  }
}
