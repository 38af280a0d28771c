package dev.mosey.node.host.live;

import dev.mosey.node.files.daemon.Resumption;
import dev.mosey.node.host.checkpoint.CheckpointDirectory;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletionException;

/** Has the home prepare a live command's exported files for a restore. All methods block. */
public final class ExportedFiles {
  /** The result of a staged restore that must wait for the commit. */
  public static final WorkloadEvent.Refused STAGING_UNSUPPORTED =
      new WorkloadEvent.Refused(RefusalCode.STALE, "the home node runs an older version");

  /**
   * The file with an image's position in the home's undo log; see {@code node/keeper/live/mount.c}.
   */
  private static final String UNDO_MARK_FILE = "mark";

  /** Holds the hash of the partial image, by which the undo log knows a completed one. */
  private static final String PARTIAL_HASH_FILE = "partial";

  private final WorkloadRequest request;
  private final WorkloadServices services;
  private final CheckpointDirectory checkpoints;

  ExportedFiles(
      WorkloadRequest request, WorkloadServices services, CheckpointDirectory checkpoints) {
    this.request = request;
    this.services = services;
    this.checkpoints = checkpoints;
  }

  /** Lets the image that is being completed keep the partial one's position in the undo log. */
  void inheritPosition(Blob partialImage) throws IOException {
    checkpoints.addToCommit(
        PARTIAL_HASH_FILE, partialImage.sha256().getBytes(StandardCharsets.US_ASCII));
  }

  /** Asks only for access, before there is an image. Returns a refusal or null. */
  WorkloadEvent.Refused requestAccess() {
    return request.files() == null
        ? null
        : requestFiles("0", /* wasRecorded= */ true, /* isStaged= */ true);
  }

  /**
   * Rolls the files back to the image, unless the source may continue. Returns a refusal or null.
   */
  WorkloadEvent.Refused prepare(Blob image, boolean isStaged) throws IOException {
    byte[] mark = image == null ? null : checkpoints.takeFile(UNDO_MARK_FILE);
    if (image == null || request.spec().exports() == null) {
      return null;
    }
    // An image from the home has no mark, but an earlier attempt may have run it on a mount.
    boolean isNewAttempt = request.image() != null && image.equals(request.image().blob());
    if (request.files() == null && (isStaged || mark == null && !isNewAttempt)) {
      return null;
    }
    byte[] id = mark == null ? checkpoints.takeFile(PARTIAL_HASH_FILE) : mark;
    return requestFiles(
        id == null ? image.sha256() : new String(id, StandardCharsets.US_ASCII),
        mark != null,
        isStaged);
  }

  private WorkloadEvent.Refused requestFiles(String id, boolean wasRecorded, boolean isStaged) {
    try {
      String stagingHost = isStaged ? services.node().value() : null;
      Resumption.Answer answer =
          services
              .rollback()
              .apply(
                  new Resumption(request.id(), request.incarnation(), id, wasRecorded, stagingHost))
              .join();
      if (answer.unsupported()) {
        return STAGING_UNSUPPORTED;
      }
      String obstacle = answer.obstacle();
      return obstacle == null
          ? null
          : new WorkloadEvent.Refused(
              RefusalCode.IMAGE_STALE,
              "cannot roll the job's files back to the checkpoint: " + obstacle);
    } catch (CompletionException e) {
      return new WorkloadEvent.Refused(
          RefusalCode.FULL,
          "the home node cannot prepare the job's files: " + ErrorMessages.of(e.getCause()));
    }
  }
}
