package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.policy.host.HostEffect.StartBody;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report.OutputEnds;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks a workload's progress to a safe point: the current pause request, whether the workload has
 * paused, and when that can be reported. Called only by its {@link GuestProcess}.
 */
final class PauseTracker {
  private static final Logger LOG = LoggerFactory.getLogger(PauseTracker.class);

  private final GuestProcess.Shared shared;
  private final StartBody start;
  private final OutputEnds from;
  private final Outbox outbox;
  private int requests;

  /** The ID of the current pause request, or 0 if there is none. */
  private int wish;

  /** The checkpoint of the current pause, or null if there is none. */
  private Packed packed;

  /** The image of the current pause, set when it is first reported. */
  private Image image;

  /** How long the workload had already been paused when it reported the pause. */
  private long stoodMillis;

  private boolean outputFirst;
  private boolean standing;
  private boolean told;

  /** The timestamp of the latest image. */
  private long packedAtMillis;

  /**
   * Creates a tracker with no pause in progress.
   *
   * @param from the output offsets at which this attempt started
   * @param outbox holds this attempt's output
   */
  PauseTracker(GuestProcess.Shared shared, StartBody start, OutputEnds from, Outbox outbox) {
    this.shared = shared;
    this.start = start;
    this.from = from;
    this.outbox = outbox;
  }

  /**
   * Starts a new pause request.
   *
   * @param forMove true if another host resumes the task immediately, so the home must first have
   *     all output
   * @return the request's ID
   */
  int begin(boolean forMove) {
    wish = ++requests;
    outputFirst = forMove;
    standing = false;
    told = false;
    packed = null;
    image = null;
    return wish;
  }

  /**
   * Restores the state handed over by the previous daemon.
   *
   * @param last the latest image, or null
   * @param stands true if the workload is frozen in place
   */
  void adopt(Image last, boolean stands) {
    if (last != null) {
      packedAtMillis = last.takenAtMillis();
    }
    if (!stands) {
      return;
    }
    wish = ++requests;
    standing = true;
    told = true;
  }

  /** Returns true if the workload is pausing or paused. */
  boolean isWished() {
    return wish != 0;
  }

  /** Cancels the pause if the workload has not reached a safe point within its grace period. */
  void over(int request, Workload body) {
    if (request == wish && !standing) {
      body.unpause();
      String why =
          "the task did not reach a safe point or finish its checkpoint within its --grace period";
      reportFailure(why);
      giveUp(why);
    }
  }

  void failed(WorkloadEvent.NotPaused failed) {
    reportFailure(failed.why());
    if (failed.request() == wish) {
      giveUp(failed.why());
    }
  }

  void reportFailure(String why) {
    if (start.spec().move().saves()) {
      LOG.warn("event=checkpoint-failed id={} reason=\"{}\"", start.id(), why);
      shared.tell().accept(new HostInput.CheckpointFailed(start.id(), start.incarnation(), why));
    }
  }

  /** Abandons the current request and reports the reason to the host. */
  void giveUp(String why) {
    wish = 0;
    shared.tell().accept(new HostInput.BodyPauseFailed(start.id(), start.incarnation(), why));
  }

  /**
   * Announces a migration image early, so that the target can fetch it before it is durable here.
   */
  void packing(WorkloadEvent.Packing packing) {
    if (packing.request() != wish || !outputFirst) {
      return;
    }
    image = image(packing.packed());
    shared.tell().accept(new HostInput.BodyPacked(start.id(), start.incarnation(), image));
  }

  /** Records that the workload has paused. Returns false if the request is no longer current. */
  boolean stands(WorkloadEvent.Paused paused) {
    if (paused.request() != wish) {
      return false;
    }
    standing = true;
    packed = paused.packed();
    stoodMillis = paused.stoodMillis();
    return true;
  }

  /** Stops waiting for the home to acknowledge the output. */
  void outputWaitOver(int request, Workload body) {
    if (request == wish) {
      tell(true, body);
    }
  }

  /**
   * Reports the pause once all output before the safe point has been read from the pipes. For a
   * migration the home must also have that output, because it rejects this attempt's output once
   * the next attempt starts. A guest that leaves for another reason, such as an expiring lease,
   * does not wait: {@link OutgoingMessages} delays the report of its departure instead.
   */
  void tell(boolean waitedLongEnough, Workload body) {
    if (!standing || told || wish == 0) {
      return;
    }
    OutputEnds ends = packed == null ? outbox.ends() : ends(packed);
    boolean beginsAgain = packed == null;
    if (!outbox.reached(ends)) {
      return;
    }
    if (outputFirst && !beginsAgain && !outbox.takenUpTo(ends)) {
      if (waitedLongEnough) {
        body.resume(packed);
        standing = false;
        giveUp("the home node is not accepting the job's output right now");
      }
      return;
    }
    told = true;
    if (image == null && !beginsAgain) {
      image = image(packed);
    }
    long since = shared.clock().millis() - stoodMillis;
    shared
        .tell()
        .accept(new HostInput.BodyPaused(start.id(), start.incarnation(), image, ends, since));
  }

  /** Resumes a paused workload, or cancels a pending pause. */
  void end(Workload body) {
    wish = 0;
    if (standing) {
      body.resume(packed);
    } else {
      body.unpause();
    }
    standing = false;
    packed = null;
  }

  /** Reports a checkpoint of a workload that keeps running. */
  void saved(WorkloadEvent.Checkpointed checkpoint) {
    Image saved = image(checkpoint.packed());
    shared.tell().accept(new HostInput.BodyCheckpointed(start.id(), start.incarnation(), saved));
  }

  /**
   * Converts a checkpoint to a protocol image. Timestamps increase strictly even if the wall clock
   * is set back, because the home orders images by them.
   */
  Image image(Packed of) {
    OutputEnds ends = ends(of);
    packedAtMillis = Math.max(shared.clock().millis(), packedAtMillis + 1);
    return new Image(
        of.blob(),
        of.format(),
        shared.post().self().node(),
        ends.stdout(),
        ends.stderr(),
        packedAtMillis);
  }

  private OutputEnds ends(Packed of) {
    if (of.stdout() < 0) {
      return outbox.ends();
    }
    return new OutputEnds(from.stdout() + of.stdout(), from.stderr() + of.stderr());
  }
}
