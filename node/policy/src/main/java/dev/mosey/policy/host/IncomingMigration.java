package dev.mosey.policy.host;

import dev.mosey.policy.load.CpuUsage;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Offer;
import io.soabase.recordbuilder.core.RecordBuilder;

/**
 * A capacity reservation for a task that is migrating to this host. A migration starts as {@link
 * #reserved}, is {@link #fetching} while its image is transferred, and is then {@link #fetched}. If
 * there is nothing to fetch, the request is {@link #acknowledged} at once.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param moveNumber the migration number
 * @param source the source node
 * @param spec the job spec
 * @param sourceImage the image being fetched from the source, or null
 * @param image the verified local copy, or null
 * @param isAcknowledged true once the transfer has been acknowledged to the source
 * @param expiresAtMillis when the reservation expires, in boot-time milliseconds
 * @param task the offer's facts about the task; null from an older source
 * @param restoreFailure why the image cannot be restored here, or null
 * @param directBytes the memory that a direct migration has yet to send, but at least 1; otherwise
 *     0
 */
@RecordBuilder
@RecordBuilder.Options(addStaticBuilder = false, enableWither = false)
public record IncomingMigration(
    ProcessId id,
    int incarnation,
    int moveNumber,
    NodeName source,
    JobSpec spec,
    Image sourceImage,
    Image image,
    boolean isAcknowledged,
    long expiresAtMillis,
    Offer.Task task,
    String restoreFailure,
    long directBytes) {

  /** Returns the state after this host has accepted an offer. */
  static IncomingMigration reserved(Offer offer, NodeName source, long expiresAtMillis) {
    return new IncomingMigration(
        offer.id(),
        offer.incarnation(),
        offer.move(),
        source,
        offer.spec(),
        /* sourceImage= */ null,
        /* image= */ null,
        /* isAcknowledged= */ false,
        expiresAtMillis,
        offer.task(),
        /* restoreFailure= */ null,
        /* directBytes= */ 0);
  }

  /** Changes the reserved memory and the expiry. */
  IncomingMigration receiving(long bytes, long deadlineMillis) {
    return IncomingMigrationBuilder.builder(this)
        .directBytes(bytes)
        .expiresAtMillis(deadlineMillis)
        .build();
  }

  /** True during the rounds of a direct migration. */
  boolean isReceiving() {
    return directBytes > 0 && sourceImage == null;
  }

  /** Returns the memory that is reserved, but that the kernel still counts as free. */
  public long pendingBytes() {
    return isReceiving() ? directBytes : 0;
  }

  /** Starts a transfer, which supersedes any image that was fetched earlier. */
  IncomingMigration fetching(Image requested, long deadlineMillis) {
    return with(requested, /* image= */ null, /* isAcknowledged= */ false, deadlineMillis);
  }

  /** Completes the transfer with the verified local copy. */
  IncomingMigration fetched(Image localCopy) {
    return with(sourceImage, localCopy, /* isAcknowledged= */ true, expiresAtMillis);
  }

  /** Completes the transfer of an image that is restored before the reply. */
  IncomingMigration restoring(Image localCopy) {
    return with(sourceImage, localCopy, /* isAcknowledged= */ false, expiresAtMillis);
  }

  boolean isRestoring() {
    return image != null && !isAcknowledged;
  }

  /** Records the result of the restore, which also answers repeated requests. */
  IncomingMigration restored(String failure) {
    return IncomingMigrationBuilder.builder(this)
        .isAcknowledged(true)
        .restoreFailure(failure)
        .build();
  }

  /** Returns what the source has measured. */
  public CpuUsage cpuUsage() {
    return task == null ? CpuUsage.NONE : CpuUsage.expecting(task.demand());
  }

  /** Accepts a request that needs no transfer, because {@link #hasImage} is true for it. */
  IncomingMigration acknowledged(Image requested, long deadlineMillis) {
    return with(requested, image, /* isAcknowledged= */ true, deadlineMillis);
  }

  /** True if the requested image is already on this host, or the task needs none. */
  boolean hasImage(Image requested) {
    return requested == null || image != null && image.blob().equals(requested.blob());
  }

  private IncomingMigration with(
      Image sourceImage, Image image, boolean isAcknowledged, long expiresAtMillis) {
    return IncomingMigrationBuilder.builder(this)
        .sourceImage(sourceImage)
        .image(image)
        .isAcknowledged(isAcknowledged)
        .expiresAtMillis(expiresAtMillis)
        .build();
  }
}
