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
 * @param task the state that the target needs before the commit; null from older nodes
 * @param directBytes the memory to reserve for a direct migration, or 0 for one through a stored
 *     image. The source repeats such an offer during the copy, which extends the reservation
 * @param copiedBytes the part of that memory which has been sent
 */
public record Offer(
    ProcessId id,
    int incarnation,
    int move,
    JobSpec spec,
    long imageBytes,
    Blob base,
    boolean byBalancer,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean forFiles,
    @JsonInclude(JsonInclude.Include.NON_NULL) Task task,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) long directBytes,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) long copiedBytes)
    implements WireMessage {
  /**
   * The facts about a task that are not in its job's specification.
   *
   * @param entry the task's line from {@code --each-line}, or null
   * @param forced true if the task was started regardless of free slots, and so needs none
   * @param demand the number of cores that the task has recently tried to use, or 0 if unknown
   */
  public record Task(String entry, boolean forced, double demand) {}

  /** Creates an offer for a migration through a stored image. */
  public Offer(
      ProcessId id,
      int incarnation,
      int move,
      JobSpec spec,
      long imageBytes,
      Blob base,
      boolean byBalancer,
      boolean forFiles,
      Task task) {
    this(
        id,
        incarnation,
        move,
        spec,
        imageBytes,
        base,
        byBalancer,
        forFiles,
        task,
        /* directBytes= */ 0,
        /* copiedBytes= */ 0);
  }

  /** Creates an offer as an older node sends it. */
  public Offer(
      ProcessId id,
      int incarnation,
      int move,
      JobSpec spec,
      long imageBytes,
      Blob base,
      boolean byBalancer,
      boolean forFiles) {
    this(id, incarnation, move, spec, imageBytes, base, byBalancer, forFiles, /* task= */ null);
  }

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
