package dev.mosey.node.host.guest;

import dev.mosey.node.host.output.Outbox;
import dev.mosey.node.host.workload.EarlierUsage;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks a workload's progress to a safe point: the current pause request, whether the workload has
 * paused, and when that can be reported. Called only by its {@link GuestProcess}.
 */
final class PauseTracker {
  private static final Logger LOG = LoggerFactory.getLogger(PauseTracker.class);

  private enum Phase {
    NONE,
    /** The workload is on its way to a safe point. */
    REQUESTED,
    /** The workload has paused, but its output up to that point is still in transit. */
    AWAITING_OUTPUT,
    /** The host has been notified of the pause. */
    REPORTED
  }

  private final GuestProcess.Dependencies dependencies;
  private final StartWorkload start;
  private final OutputEnds startOffsets;
  private final Outbox outbox;
  private final Supplier<EarlierUsage> usage;

  private Phase phase = Phase.NONE;
  private int latestPauseId;

  /** The checkpoint of the current pause, or null if there is none. */
  private StoredImage checkpoint;

  /** The image of the current pause, set when it is first reported. */
  private Image image;

  /** How long the workload had already been paused when it reported the pause. */
  private long pausedMillis;

  private boolean needsOutputAck;

  /** The timestamp of the latest image. */
  private long lastImageAtMillis;

  /**
   * Creates a tracker with no pause in progress.
   *
   * @param startOffsets the output offsets at which this attempt started
   * @param outbox holds this attempt's output
   * @param usage returns the task's usage so far
   */
  PauseTracker(
      GuestProcess.Dependencies dependencies,
      StartWorkload start,
      OutputEnds startOffsets,
      Outbox outbox,
      Supplier<EarlierUsage> usage) {
    this.dependencies = dependencies;
    this.start = start;
    this.startOffsets = startOffsets;
    this.outbox = outbox;
    this.usage = usage;
  }

  /**
   * Starts a new pause request.
   *
   * @param forMigration true if another host resumes the task immediately, so the home must first
   *     have all output
   * @return the request's ID
   */
  int begin(boolean forMigration) {
    phase = Phase.REQUESTED;
    needsOutputAck = forMigration;
    checkpoint = null;
    image = null;
    return ++latestPauseId;
  }

  /**
   * Restores the state handed over by the previous daemon.
   *
   * @param lastImage the latest image, or null
   * @param isFrozen true if the workload is frozen in place
   */
  void adopt(Image lastImage, boolean isFrozen) {
    if (lastImage != null) {
      lastImageAtMillis = lastImage.takenAtMillis();
    }
    if (!isFrozen) {
      return;
    }
    latestPauseId++;
    phase = Phase.REPORTED;
  }

  /** Returns true if the workload is pausing or paused. */
  boolean isActive() {
    return phase != Phase.NONE;
  }

  /** Returns the ID of the current pause request, or 0 if there is none. */
  private int currentPauseId() {
    return isActive() ? latestPauseId : 0;
  }

  /** Cancels the pause if the workload has not reached a safe point within its grace period. */
  void onPauseTimeout(int pauseId, Workload workload) {
    if (pauseId == currentPauseId() && phase == Phase.REQUESTED) {
      workload.cancelPause();
      String reason =
          "the task did not reach a safe point or finish its checkpoint within its --grace period";
      reportFailure(reason);
      abort(reason);
    }
  }

  void onPauseFailed(WorkloadEvent.PauseFailed event) {
    reportFailure(event.reason());
    if (event.pauseId() == currentPauseId()) {
      abort(event.reason());
    }
  }

  void reportFailure(String reason) {
    if (start.spec().move().saves()) {
      LOG.warn("event=checkpoint-failed id={} reason=\"{}\"", start.id(), reason);
      dependencies
          .hostInputs()
          .accept(new HostInput.CheckpointFailed(start.id(), start.incarnation(), reason));
    }
  }

  /** Abandons the current request and reports the reason to the host. */
  void abort(String reason) {
    phase = Phase.NONE;
    dependencies
        .hostInputs()
        .accept(new HostInput.WorkloadPauseFailed(start.id(), start.incarnation(), reason));
  }

  /**
   * Announces a migration image early, so that the target can fetch it before it is durable here.
   */
  void onImageReadable(WorkloadEvent.ImageReadable event) {
    if (event.pauseId() != currentPauseId() || !needsOutputAck) {
      return;
    }
    image = toImage(event.image());
    dependencies
        .hostInputs()
        .accept(new HostInput.WorkloadDumped(start.id(), start.incarnation(), image));
  }

  /** Records that the workload has paused. Returns false if the request is no longer current. */
  boolean acceptPause(WorkloadEvent.Paused event) {
    if (event.pauseId() != currentPauseId()) {
      return false;
    }
    if (phase == Phase.REQUESTED) {
      phase = Phase.AWAITING_OUTPUT;
    }
    checkpoint = event.image();
    pausedMillis = event.pausedMillis();
    return true;
  }

  /** Stops waiting for the home to acknowledge the output. */
  void onOutputWaitTimeout(int pauseId, Workload workload) {
    if (pauseId == currentPauseId()) {
      reportOrAbort(/* hasTimedOut= */ true, workload);
    }
  }

  /**
   * Reports the pause once all output before the safe point has been read from the pipes. For a
   * migration the home must also have that output, because it rejects this attempt's output once
   * the next attempt starts. A guest that leaves for another reason, such as an expiring lease,
   * does not wait: {@code OutgoingMessages} delays the report of its departure instead.
   */
  void reportIfReady(Workload workload) {
    reportOrAbort(/* hasTimedOut= */ false, workload);
  }

  private void reportOrAbort(boolean hasTimedOut, Workload workload) {
    if (phase != Phase.AWAITING_OUTPUT) {
      return;
    }
    OutputEnds offsets = checkpoint == null ? outbox.endOffsets() : outputOffsets(checkpoint);
    boolean willRestart = checkpoint == null;
    if (!outbox.isWrittenUpTo(offsets)) {
      return;
    }
    if (needsOutputAck && !willRestart && !outbox.isAckedUpTo(offsets)) {
      if (hasTimedOut) {
        workload.resume(checkpoint);
        abort("the home node is not accepting the job's output right now");
      }
      return;
    }
    phase = Phase.REPORTED;
    if (image == null && !willRestart) {
      image = toImage(checkpoint);
    }
    long pausedAtMillis = dependencies.clock().millis() - pausedMillis;
    dependencies
        .hostInputs()
        .accept(
            new HostInput.WorkloadPaused(
                start.id(), start.incarnation(), image, offsets, pausedAtMillis));
  }

  /** Resumes a paused workload, or cancels a pending pause. */
  void resume(Workload workload) {
    if (phase == Phase.AWAITING_OUTPUT || phase == Phase.REPORTED) {
      workload.resume(checkpoint);
    } else {
      workload.cancelPause();
    }
    phase = Phase.NONE;
    checkpoint = null;
  }

  /** Reports a checkpoint of a workload that keeps running. */
  void onCheckpointed(WorkloadEvent.Checkpointed event) {
    Image savedImage = toImage(event.image());
    dependencies
        .hostInputs()
        .accept(
            new HostInput.WorkloadCheckpointed(
                start.id(), start.incarnation(), savedImage, event.pausedMillis()));
  }

  /**
   * Converts a checkpoint to a protocol image. Timestamps increase strictly even if the wall clock
   * is set back, because the home orders images by them.
   */
  Image toImage(StoredImage storedImage) {
    OutputEnds offsets = outputOffsets(storedImage);
    lastImageAtMillis = Math.max(dependencies.clock().millis(), lastImageAtMillis + 1);
    // A checkpoint of a running program may predate the warning.
    boolean wasWarned = isActive() && usage.get().wasWarned();
    return new Image(
        storedImage.blob(),
        storedImage.format(),
        dependencies.transport().self().node(),
        offsets.stdout(),
        offsets.stderr(),
        lastImageAtMillis,
        usage.get().runMillis(),
        wasWarned);
  }

  private OutputEnds outputOffsets(StoredImage storedImage) {
    if (storedImage.stdout() < 0) {
      return outbox.endOffsets();
    }
    return new OutputEnds(
        startOffsets.stdout() + storedImage.stdout(), startOffsets.stderr() + storedImage.stderr());
  }
}
