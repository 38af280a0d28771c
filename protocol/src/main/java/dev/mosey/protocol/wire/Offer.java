package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;

/**
 * Step 1 of a migration: the source asks a target to reserve capacity. The reservation is not
 * durable and expires automatically.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param move the migration number
 * @param spec the job, whose kind, directory and resources the target checks
 * @param imageBytes the expected image size, for the target's limit; 0 if unknown or there is no
 *     image
 * @param base an older image that the target may pre-copy while the task runs, so that only a delta
 *     follows; null for a full transfer
 * @param byBalancer true if the balancer initiated the migration, which then must not use capacity
 *     reserved for a job; false from older nodes
 * @param forFiles true if the task is returning to its home because it mostly waits for files there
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
  /** Creates an offer for a migration that is not caused by file access. */
  public Offer(
      ProcessId id,
      int incarnation,
      int move,
      JobSpec spec,
      long imageBytes,
      Blob base,
      boolean byBalancer) {
    this(id, incarnation, move, spec, imageBytes, base, byBalancer, /* forFiles= */ false);
  }

  /** Creates an offer for an explicitly requested migration without pre-copy. */
  public Offer(ProcessId id, int incarnation, int move, JobSpec spec, long imageBytes) {
    this(id, incarnation, move, spec, imageBytes, /* base= */ null, /* byBalancer= */ false);
  }
}
