package dev.mosey.policy.host;

import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.WireMessage;
import java.util.List;
import java.util.Map;

/** What a host does because of an input, in the order given. */
public sealed interface HostEffect {
  /** Send to another node, or to the home on this one. */
  record Send(NodeName to, WireMessage message) implements HostEffect {}

  /** Send {@link HostInput.ReportDue} soon; several wishes become one. */
  record ReportSoon(NodeName home) implements HostEffect {}

  /**
   * Start the body, under a keeper that ends it at the deadline whatever becomes of this daemon.
   *
   * @param image from where to go on, here in this node's store; null from the beginning
   * @param entry the task's line of {@code --each-line}, or null
   * @param deadlineBootMillis end of its lease on this machine's boot-time clock; {@link
   *     Long#MAX_VALUE} = none
   * @param devices what it has for itself, by resource
   */
  record StartBody(
      ProcessId id,
      int incarnation,
      JobSpec spec,
      Image image,
      String entry,
      long deadlineBootMillis,
      Map<String, List<String>> devices)
      implements HostEffect {
    /** As it was or is to be for this guest. */
    public static StartBody of(Guest guest) {
      return new StartBody(
          guest.id(),
          guest.incarnation(),
          guest.spec(),
          guest.startImage(),
          guest.entry(),
          guest.lease().deadlineMillis(),
          guest.devices());
    }
  }

  /** Bring it to a safe point and let it stand still there; answered by {@code BodyPaused}. */
  record PauseBody(ProcessId id, int incarnation) implements HostEffect {}

  /** Let it pack itself while it runs on; {@code BodyCheckpointed} may follow. */
  record SaveBody(ProcessId id, int incarnation) implements HostEffect {}

  /**
   * Let it stand still where it is, or no longer. It can be paused, saved and stopped all the same,
   * and stands still again after a pause that led nowhere.
   */
  record RestBody(ProcessId id, int incarnation, boolean rests) implements HostEffect {}

  /** It goes on from where it stands. */
  record ResumeBody(ProcessId id, int incarnation) implements HostEffect {}

  /** End it: SIGTERM, and SIGKILL after the grace. Also when it stands still. */
  record StopBody(ProcessId id, int incarnation, long graceMillis, Reason why)
      implements HostEffect {}

  /** End it at once; what it still says is of no use. */
  record KillBody(ProcessId id, int incarnation, Reason why) implements HostEffect {}

  /** The keeper is to end the body at this moment of the boot-time clock, not before. */
  record SetLease(ProcessId id, int incarnation, long deadlineBootMillis) implements HostEffect {}

  /** Deliver a signal to the body. */
  record SignalBody(ProcessId id, int incarnation, int signal) implements HostEffect {}

  /**
   * Bring an image into this node's store, check and sync it; answered by {@code ImageFetched} or
   * {@code ImageFetchFailed} with the same process and incarnation.
   *
   * @param from the node that has it
   * @param inline the bytes themselves when they came along, else null
   */
  record FetchImage(ProcessId id, int incarnation, Image image, NodeName from, byte[] inline)
      implements HostEffect {}

  /**
   * Remember over a restart of this daemon: an end or an image that the home has not recorded yet.
   */
  record SpoolPut(Guest guest) implements HostEffect {}

  /** The home has recorded it: forget it, with its image and what is left of its output. */
  record SpoolDrop(ProcessId id, int incarnation) implements HostEffect {}

  /** Remember durably that these books are obeyed here, before anything of theirs is started. */
  record RememberBooks(BooksId books) implements HostEffect {}

  /**
   * A move that {@code MoveOut} asked for has ended.
   *
   * @param target null when it never answered
   * @param failed null when the home has journalled it as moved, else why not in one line
   * @param pauseMillis how long the process stood still here until the home's word
   * @param imageBytes size of the image with which it goes on there; 0 when it begins again
   * @param isCheckpointFailure whether it failed at the source, through no fault of the target
   */
  record MoveOver(
      ProcessId id,
      HostId target,
      String failed,
      long pauseMillis,
      long imageBytes,
      boolean isCheckpointFailure)
      implements HostEffect {}

  /** What is here has changed: tell scheduler and load monitor. */
  record GuestsChanged() implements HostEffect {}
}
