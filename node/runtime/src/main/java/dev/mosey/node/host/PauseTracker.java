package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.policy.host.HostEffect.StartBody;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report.OutputEnds;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A body on its way to a safe point: which wish counts, whether it stands still, and when that may
 * be told. Called by one {@link GuestProcess} only.
 */
final class PauseTracker {
  private static final Logger LOG = LoggerFactory.getLogger(PauseTracker.class);

  private final GuestProcess.Shared shared;
  private final StartBody start;
  private final OutputEnds from;
  private final Outbox outbox;
  private int requests;

  /** The wish under way; 0 = none. */
  private int wish;

  /** The body stands still for the wish, and this is told once its output allows. */
  private Packed packed;

  /** What was packed for the wish, once somebody was told of it. */
  private Image image;

  /** Before that was told. */
  private long stoodMillis;

  private boolean outputFirst;
  private boolean standing;
  private boolean told;

  /** The time that the newest image bears. */
  private long packedAtMillis;

  /**
   * Nothing is wished.
   *
   * @param from how much output there was before this incarnation
   * @param outbox has what came since
   */
  PauseTracker(GuestProcess.Shared shared, StartBody start, OutputEnds from, Outbox outbox) {
    this.shared = shared;
    this.start = start;
    this.from = from;
    this.outbox = outbox;
  }

  /**
   * A new wish.
   *
   * @param forMove whether another host goes on at once, so that its home must have all output
   * @return its number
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
   * Goes on as the daemon before this one has left it.
   *
   * @param last image that was packed, or null
   * @param stands whether it was let stand still, where it is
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

  /** Whether it is asked to stand still, or does. */
  boolean isWished() {
    return wish != 0;
  }

  /** Its grace is over: whoever has not come to a safe point by now runs on. */
  void over(int request, Workload body) {
    if (request == wish && !standing) {
      body.unpause();
      String why =
          "the task did not reach a safe point or finish its checkpoint within its --grace period";
      reportFailure(why);
      giveUp(why);
    }
  }

  /** The body can't, now. */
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

  /** There is no wish any more, and the guest is told why. */
  void giveUp(String why) {
    wish = 0;
    shared.tell().accept(new HostInput.BodyPauseFailed(start.id(), start.incarnation(), why));
  }

  /** Packed for a move: the target may take the image before it is durable here. */
  void packing(WorkloadEvent.Packing packing) {
    if (packing.request() != wish || !outputFirst) {
      return;
    }
    image = image(packing.packed());
    shared.tell().accept(new HostInput.BodyPacked(start.id(), start.incarnation(), image));
  }

  /** The body stands still; false when it does so for a wish that counts no more. */
  boolean stands(WorkloadEvent.Paused paused) {
    if (paused.request() != wish) {
      return false;
    }
    standing = true;
    packed = paused.packed();
    stoodMillis = paused.stoodMillis();
    return true;
  }

  /** The home has had its time to take the output. */
  void outputWaitOver(int request, Workload body) {
    if (request == wish) {
      tell(true, body);
    }
  }

  /**
   * Tells that it stands still, once all output before the safe point has come out of its pipe. For
   * a move that output must be at home as well: the next incarnation's follows it, and that of this
   * one is then refused. Who leaves, for instance because its lease is about to end and its home is
   * away, does not wait for it: {@link OutgoingMessages} tells of the leaving when the home has it
   * all.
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

  /** It goes on, or runs on. */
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

  /** It has packed itself and runs on. */
  void saved(WorkloadEvent.Checkpointed checkpoint) {
    Image saved = image(checkpoint.packed());
    shared.tell().accept(new HostInput.BodyCheckpointed(start.id(), start.incarnation(), saved));
  }

  /**
   * What was packed, as the protocol names it. Its home takes the later one for the newer, also
   * when the wall clock was set back between the two.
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
