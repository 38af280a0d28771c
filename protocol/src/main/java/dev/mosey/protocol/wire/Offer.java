package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;

/**
 * Step 1 of a move: the source asks a target to reserve room. Nothing is durable; a reservation
 * lapses by itself.
 *
 * @param id the process
 * @param incarnation at the source
 * @param move the attempt's number
 * @param spec what it is: the target checks kind, directory and resources
 * @param imageBytes expected size, for the target's bound; 0 unknown or none
 * @param base an older image that the source has: the target may bring it while the process runs
 *     on, and then only what has changed since. Null: the image comes as a whole
 * @param byBalancer whether nobody but the balancer wants it to move: then it takes no room that is
 *     kept for a job. Older nodes do not say, and it may
 * @param forFiles whether it returns to its home because it mostly waits for files there
 */
public record Offer(
    ProcessId id,
    int incarnation,
    int move,
    JobSpec spec,
    long imageBytes,
    Blob base,
    boolean byBalancer,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean forFiles)
    implements WireMessage {
  /** Creates an offer for another reason than the task's files. */
  public Offer(
      ProcessId id,
      int incarnation,
      int move,
      JobSpec spec,
      long imageBytes,
      Blob base,
      boolean byBalancer) {
    this(id, incarnation, move, spec, imageBytes, base, byBalancer, false);
  }

  /** Somebody wants it to move, and the image comes as a whole. */
  public Offer(ProcessId id, int incarnation, int move, JobSpec spec, long imageBytes) {
    this(id, incarnation, move, spec, imageBytes, null, false);
  }
}
