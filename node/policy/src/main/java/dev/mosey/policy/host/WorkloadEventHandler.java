package dev.mosey.policy.host;

import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.Collection;
import java.util.List;

/** Updates the state of guests in response to events from their workloads. */
final class WorkloadEventHandler {
  private final HostTransition handling;
  private final GuestTable table;

  WorkloadEventHandler(HostTransition handling) {
    this.handling = handling;
    this.table = handling.table;
  }

  void started(HostInput.BodyStarted e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest == null || guest.phase().isOver()) {
      return;
    }
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.startedAtMillis = e.epochMillis();
    draft.savedAtMillis = handling.now.bootMillis();
    if (guest.phase() == Guest.Phase.STARTING) {
      draft.phase = Guest.Phase.RUNNING;
    }
    handling.put(draft);
  }

  void failedToStart(HostInput.BodyFailedToStart e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest == null) {
      return;
    }
    if (guest.phase().isOver()) {
      handling.put(withoutBody(guest));
      return;
    }
    handling.moveOff(guest, e.why());
    boolean stopped = guest.phase() == Guest.Phase.STOPPING;
    handling.refuse(
        GuestBuilder.of(guest),
        stopped ? RefusalCode.STOPPED : e.code(),
        stopped ? "the task was stopped before it started" : e.why());
    startOthers(guest);
  }

  void paused(HostInput.BodyPaused e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest == null || guest.phase() != Guest.Phase.PAUSING) {
      return;
    }
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.image = e.image();
    draft.ends = e.ends();
    if (guest.move() != null) {
      new GuestMigrations(handling).packed(draft.done(), e.epochMillis());
      return;
    }
    if (guest.leaving() != null) {
      handling.leave(draft.done(), guest.leaving());
      return;
    }
    if (guest.frozen() != null) {
      new GuestFreezing(handling).stands(draft);
      return;
    }
    draft.phase = Guest.Phase.PARKED;
    Guest parked = handling.put(draft);
    if (!HostTimeouts.isEnding(parked, handling)) {
      handling.resume(parked);
    }
  }

  void pauseFailed(HostInput.BodyPauseFailed e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.OFFERING) {
      new GuestMigrations(handling).notSaved(guest);
    }
    if (guest != null && guest.phase() == Guest.Phase.PAUSING) {
      handling.moveUnsaved(guest, e.why());
      handling.runOn(guest);
      if (guest.leaving() != null) {
        new ShutdownDrain(handling).stop(table.guest(e.id(), e.incarnation()), guest.leaving());
      }
    }
  }

  void checkpointFailed(HostInput.CheckpointFailed e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest == null || guest.phase().isOver()) {
      return;
    }
    int count = guest.checkpointFailure() == null ? 1 : guest.checkpointFailure().count() + 1;
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.checkpointFailure =
        new Report.CheckpointFailure(count, handling.now.epochMillis(), e.why());
    handling.put(draft);
  }

  void checkpointed(HostInput.BodyCheckpointed e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest == null) {
      return;
    }
    switch (guest.phase()) {
      case STARTING, RUNNING, OFFERING, PAUSING, STOPPING -> {
        GuestBuilder draft = GuestBuilder.of(guest);
        draft.image = e.image();
        new GuestMigrations(handling).saved(handling.put(draft));
      }
      // A paused workload already has a newer image, and a finished one needs none.
      case QUEUED, PREPARING, PACKED, ASKING, PARKED, FROZEN, DRAINING, ENDED, LEFT, REFUSED -> {}
    }
  }

  void ended(HostInput.BodyEnded e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest == null) {
      return;
    }
    switch (guest.phase()) {
      case STARTING, RUNNING, OFFERING, PAUSING, FROZEN, STOPPING -> over(guest, e, e.exit());
      case PACKED, PARKED -> {
        if (hadEnded(guest, e.exit())) {
          over(guest, e, e.exit());
        } else {
          handling.moveOff(guest, InterruptionReasons.PROCESS_GONE.text());
          handling.over(withoutBody(guest), Guest.Phase.LEFT, InterruptionReasons.PROCESS_GONE);
        }
      }
      case ASKING -> {
        if (hadEnded(guest, e.exit())) {
          over(guest, e, Exit.code(e.exit().code()));
        } else {
          // The migration no longer needs the workload. Keep waiting for the home's decision.
          handling.put(withoutBody(guest));
        }
      }
      case QUEUED, PREPARING, DRAINING, ENDED, LEFT, REFUSED -> handling.put(withoutBody(guest));
    }
    startOthers(guest);
  }

  /**
   * True if the workload exited on its own before the pause took effect, which an exit code proves:
   * a paused workload can only die from a signal. The commit has not been requested in this case.
   */
  private static boolean hadEnded(Guest guest, Exit exit) {
    return guest.bodyThere() && guest.image() == null && exit.code() != null;
  }

  private void over(Guest guest, HostInput.BodyEnded e, Exit exit) {
    handling.moveOff(guest, "the task finished");
    GuestBuilder draft = withoutBody(guest);
    boolean lapsed = exit.signal() != null && !guest.lease().coversAt(handling.now.bootMillis());
    draft.ends = e.ends();
    if (lapsed) {
      handling.over(draft, Guest.Phase.LEFT, InterruptionReasons.LEASE_NOT_RENEWED);
    } else if (leaves(guest, exit)) {
      handling.over(draft, Guest.Phase.LEFT, guest.leaving());
    } else {
      draft.exit = exit;
      // The result files replace the last checkpoint, which is no longer needed.
      draft.image = e.files();
      draft.outputTaken = e.outputTaken();
      draft.endedAtMillis = e.epochMillis();
      if (guest.startedAtMillis() > 0) {
        table.ahead.ran(e.epochMillis() - guest.startedAtMillis());
      }
      handling.over(
          draft, e.outputTaken() ? Guest.Phase.ENDED : Guest.Phase.DRAINING, exit.reason());
    }
  }

  /**
   * True if the exit was caused by an eviction, so that the task should continue elsewhere. An
   * unexplained signal also counts, because other processes send signals during a system shutdown.
   */
  private static boolean leaves(Guest guest, Exit exit) {
    return guest.leaving() != null
        && (guest.leaving().cause() == exit.cause()
            || exit.cause() == Cause.NOT_SAVED
            || exit.cause() == null && exit.signal() != null);
  }

  private static GuestBuilder withoutBody(Guest guest) {
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.bodyThere = false;
    return draft;
  }

  void lost(HostInput.BodyLost e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest == null) {
      return;
    }
    switch (guest.phase()) {
      case STARTING, RUNNING, OFFERING, PAUSING, PACKED, PARKED, FROZEN, STOPPING -> {
        handling.moveOff(guest, e.why().text());
        GuestBuilder draft = withoutBody(guest);
        draft.ends = e.ends();
        handling.over(draft, Guest.Phase.LEFT, e.why());
      }
      case QUEUED, PREPARING, ASKING, DRAINING, ENDED, LEFT, REFUSED ->
          handling.put(withoutBody(guest));
    }
    startOthers(guest);
  }

  /** Starts guests that were waiting for this workload to exit or to release its devices. */
  private void startOthers(Guest gone) {
    Collection<Guest> others =
        gone.devices().isEmpty() ? List.copyOf(table.guests(gone.id())) : table.all();
    others.forEach(handling::tryStart);
  }

  void outputTaken(HostInput.OutputTakenAll e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.DRAINING) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.outputTaken = true;
      handling.over(draft, Guest.Phase.ENDED, guest.why());
    }
  }

  void measured(HostInput.Measured e) {
    Guest guest = table.guest(e.id(), e.incarnation());
    if (guest != null) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.cpuMillis = e.cpuMillis();
      draft.rssBytes = e.rssBytes();
      draft.progress = e.progress();
      draft.wroteAtMillis = e.wroteAtMillis();
      table.put(draft.done());
    }
  }
}
