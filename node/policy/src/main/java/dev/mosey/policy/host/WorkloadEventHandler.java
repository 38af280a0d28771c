package dev.mosey.policy.host;

import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.ShortLease;
import java.util.Collection;
import java.util.List;

/** Updates the state of guests in response to events from their workloads. */
final class WorkloadEventHandler {
  private final HostTransition transition;
  private final GuestTable table;

  WorkloadEventHandler(HostTransition transition) {
    this.transition = transition;
    this.table = transition.table;
  }

  void onStarted(HostInput.WorkloadStarted event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest == null || guest.phase().isTerminal()) {
      return;
    }
    GuestBuilder builder =
        guest.toBuilder()
            .startedAtMillis(event.epochMillis())
            .savedAtMillis(transition.now.bootMillis());
    if (guest.phase() == Guest.Phase.STARTING || guest.phase() == Guest.Phase.BATCHED) {
      builder.phase(Guest.Phase.RUNNING);
    }
    transition.put(builder);
  }

  void onLeaseConfirmed(HostInput.LeaseConfirmed event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    ShortLease shortened = guest == null ? null : guest.lease().shortened();
    if (shortened != null && shortened.id() == event.shortLeaseId() && !guest.lease().confirmed()) {
      transition.put(guest.toBuilder().lease(guest.lease().asConfirmed()));
    }
  }

  void onStartFailed(HostInput.WorkloadStartFailed event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest == null) {
      return;
    }
    if (guest.phase().isTerminal() || guest.phase() == Guest.Phase.DRAINING) {
      transition.put(withoutWorkload(guest));
      return;
    }
    transition.abandonMigration(guest, event.reason());
    boolean wasStopping = guest.phase() == Guest.Phase.STOPPING;
    transition.refuse(
        guest.toBuilder(),
        wasStopping ? RefusalCode.STOPPED : event.code(),
        wasStopping ? "the task was stopped before it started" : event.reason());
    startBlockedGuests(guest);
  }

  void onPaused(HostInput.WorkloadPaused event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest == null || guest.phase() != Guest.Phase.PAUSING) {
      return;
    }
    GuestBuilder builder = guest.toBuilder().image(event.image()).ends(event.outputEnds());
    if (guest.move() != null) {
      new GuestMigrations(transition).onPaused(builder.build(), event.epochMillis());
      return;
    }
    if (Image.isPartial(event.image())) {
      new DirectMigrations(transition).discardPartialImage(builder.build());
      return;
    }
    if (guest.leaving() != null) {
      transition.evict(builder.build(), guest.leaving());
      return;
    }
    if (guest.frozen() != null) {
      new GuestFreezing(transition).completeFreeze(builder);
      return;
    }
    builder.phase(Guest.Phase.PARKED);
    Guest parkedGuest = transition.put(builder);
    if (!HostTimeouts.isLeaseExpiring(parkedGuest, transition)) {
      transition.resume(parkedGuest);
    }
  }

  void onPauseFailed(HostInput.WorkloadPauseFailed event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.OFFERING) {
      new GuestMigrations(transition).onCheckpointFailed(guest);
    }
    if (guest != null && guest.phase() == Guest.Phase.PAUSING) {
      transition.abortOnCheckpointFailure(guest, event.reason());
      transition.markRunning(guest);
      if (guest.leaving() != null) {
        new ShutdownDrain(transition)
            .stop(table.guest(event.id(), event.incarnation()), guest.leaving());
      }
    }
  }

  void onCheckpointFailed(HostInput.CheckpointFailed event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest == null || guest.phase().isTerminal()) {
      return;
    }
    int count = guest.checkpointFailure() == null ? 1 : guest.checkpointFailure().count() + 1;
    transition.put(
        guest.toBuilder()
            .checkpointFailure(
                new Report.CheckpointFailure(count, transition.now.epochMillis(), event.reason())));
  }

  void onCheckpointed(HostInput.WorkloadCheckpointed event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest == null) {
      return;
    }
    switch (guest.phase()) {
      case STARTING, RUNNING, OFFERING, PAUSING, STOPPING -> {
        GuestBuilder builder = guest.toBuilder().image(event.image());
        if (guest.move() != null) {
          builder.move(guest.move().withEarlierPause(event.pausedMillis()));
        }
        new GuestMigrations(transition).onCheckpointed(transition.put(builder));
      }
      // A paused workload already has a newer image, and a finished one needs none.
      case QUEUED,
          BATCHED,
          PREPARING,
          PACKED,
          ASKING,
          PARKED,
          FROZEN,
          DRAINING,
          ENDED,
          LEFT,
          REFUSED -> {}
    }
  }

  void onExited(HostInput.WorkloadExited event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest == null) {
      return;
    }
    switch (guest.phase()) {
      case BATCHED, STARTING, RUNNING, OFFERING, PAUSING, FROZEN, STOPPING ->
          recordExit(
              guest,
              event,
              guest.id().home().equals(table.self.node())
                  ? event.exit()
                  : ExitReasons.withUnexportedHint(event.exit(), guest.spec()));
      case PACKED, PARKED -> {
        if (exitedBeforePause(guest, event.exit())) {
          recordExit(guest, event, event.exit());
        } else {
          transition.abandonMigration(guest, InterruptionReasons.PROCESS_GONE.text());
          transition.finishAttempt(
              withoutWorkload(guest), Guest.Phase.LEFT, InterruptionReasons.PROCESS_GONE);
        }
      }
      case ASKING -> {
        if (exitedBeforePause(guest, event.exit())) {
          recordExit(guest, event, Exit.code(event.exit().code()));
        } else {
          // The migration no longer needs the workload. Keep waiting for the home's decision.
          transition.put(withoutWorkload(guest));
        }
      }
      case QUEUED, PREPARING, DRAINING, ENDED, LEFT, REFUSED ->
          transition.put(withoutWorkload(guest));
    }
    startBlockedGuests(guest);
  }

  /**
   * True if the workload exited on its own before the pause took effect, which an exit code proves:
   * a paused workload can only die from a signal. The commit has not been requested in this case.
   */
  private static boolean exitedBeforePause(Guest guest, Exit exit) {
    return guest.bodyThere() && guest.image() == null && exit.code() != null;
  }

  private void recordExit(Guest guest, HostInput.WorkloadExited event, Exit exit) {
    transition.abandonMigration(guest, "the task has ended");
    GuestBuilder builder = withoutWorkload(guest);
    boolean isLeaseExpired =
        exit.signal() != null && !guest.lease().isValidAt(transition.now.bootMillis());
    builder.ends(event.outputEnds());
    if (isLeaseExpired) {
      transition.finishAttempt(builder, Guest.Phase.LEFT, InterruptionReasons.LEASE_NOT_RENEWED);
    } else if (wasEvicted(guest, exit)) {
      transition.finishAttempt(builder, Guest.Phase.LEFT, guest.leaving());
    } else {
      builder.exit(exit);
      // The result files replace the last checkpoint, which is no longer needed.
      builder.image(event.files());
      builder.outputTaken(event.outputAcknowledged());
      builder.endedAtMillis(event.epochMillis());
      if (guest.startedAtMillis() > 0) {
        table.failures.onExit(guest.id(), exit, transition.now.bootMillis());
        if (table.failures.isActive()) {
          table.prefetchQueue.resetEstimate();
        } else {
          table.prefetchQueue.recordRunTime(guest, event.epochMillis());
        }
        long runMillis = event.epochMillis() - guest.startedAtMillis();
        if (guest.phase() == Guest.Phase.BATCHED) {
          table.lanes.onExitedInLane(guest.id().jobId(), runMillis);
        } else {
          table.lanes.onExitedAlone(guest, runMillis);
        }
      }
      transition.finishAttempt(
          builder,
          event.outputAcknowledged() ? Guest.Phase.ENDED : Guest.Phase.DRAINING,
          exit.reason());
    }
  }

  /**
   * True if the exit was caused by an eviction, so that the task should continue elsewhere. An
   * unexplained signal also counts, because other processes send signals during a system shutdown.
   */
  private static boolean wasEvicted(Guest guest, Exit exit) {
    return guest.leaving() != null
        && !guest.isCancelledOnHost()
        && (guest.leaving().cause() == exit.cause()
            || exit.cause() == Cause.NOT_SAVED
            || exit.cause() == null && exit.signal() != null);
  }

  private static GuestBuilder withoutWorkload(Guest guest) {
    return guest.toBuilder().bodyThere(false);
  }

  void onLost(HostInput.WorkloadLost event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest == null) {
      return;
    }
    switch (guest.phase()) {
      case BATCHED, STARTING, RUNNING, OFFERING, PAUSING, PACKED, PARKED, FROZEN, STOPPING -> {
        transition.abandonMigration(guest, event.reason().text());
        GuestBuilder builder = withoutWorkload(guest).ends(event.outputEnds());
        transition.finishAttempt(builder, Guest.Phase.LEFT, event.reason());
      }
      case QUEUED, PREPARING, ASKING, DRAINING, ENDED, LEFT, REFUSED ->
          transition.put(withoutWorkload(guest));
    }
    startBlockedGuests(guest);
  }

  /** Starts guests that were waiting for this workload to exit or to release its devices. */
  private void startBlockedGuests(Guest exitedGuest) {
    Collection<Guest> candidates =
        exitedGuest.devices().isEmpty()
            ? List.copyOf(table.guests(exitedGuest.id()))
            : table.allGuests();
    candidates.forEach(transition::tryStart);
  }

  void onOutputAcknowledged(HostInput.OutputAcknowledged event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.DRAINING) {
      GuestBuilder builder = guest.toBuilder().outputTaken(true);
      transition.finishAttempt(builder, Guest.Phase.ENDED, guest.why());
    }
  }

  void onUsageSampled(HostInput.UsageSampled event) {
    Guest guest = table.guest(event.id(), event.incarnation());
    if (guest != null) {
      table.put(
          guest.toBuilder()
              .cpuMillis(event.cpuMillis())
              .rssBytes(event.rssBytes())
              .progress(event.progress())
              .wroteAtMillis(event.lastOutputMillis())
              .cpuUsage(event.cpuUsage().orExpected(guest.cpuUsage()))
              .build());
      if (!event.isWaitingForHome() && guest.phase().usesCapacity()) {
        table.blocked.onActive(guest.id(), transition.now.bootMillis());
      }
      transition.markChanged();
    }
  }
}
