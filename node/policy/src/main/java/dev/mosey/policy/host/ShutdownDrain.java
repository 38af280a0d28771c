package dev.mosey.policy.host;

import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report.RefusalCode;

/** Evicts guests when the daemon shuts down or hands over to a successor. */
final class ShutdownDrain {
  private final HostTransition transition;

  ShutdownDrain(HostTransition transition) {
    this.transition = transition;
  }

  void evictAll(Reason reason) {
    transition.table.restartMillis = 0;
    transition.table.mode = HostInput.Mode.BLOCKED;
    for (Guest guest : transition.table.allGuests()) {
      evict(guest, reason);
    }
  }

  /**
   * Prepares a handover. Evicts the guests that the successor cannot adopt, and returns the others
   * to a stable phase. A migration whose commit has been requested is left for the home to decide.
   */
  void handOver(HostInput.HandOver request) {
    Reason reason = request.reason();
    transition.table.restartMillis = request.restartMillis();
    transition.table.mode = HostInput.Mode.BLOCKED;
    transition.table.isHandingOver = true;
    for (Guest guest : transition.table.allGuests()) {
      if (guest.phase().awaitsStart() || guest.spec() == null || !supportsHandover(guest)) {
        evict(guest, reason);
      } else {
        prepareForHandover(guest, reason);
      }
    }
    if (request.restartMillis() > 0) {
      transition.table.allGuests().stream()
          .map(guest -> guest.id().home())
          .distinct()
          .forEach(transition::sendReport);
    }
  }

  private void prepareForHandover(Guest guest, Reason reason) {
    switch (guest.phase()) {
      case OFFERING -> {
        transition.abandonMigration(guest, reason.text());
        transition.markRunning(guest);
      }
      case PAUSING -> {
        transition.abandonMigration(guest, reason.text());
        transition.put(guest.toBuilder().move(null));
      }
      case PACKED -> {
        transition.abandonMigration(guest, reason.text());
        transition.resume(guest);
      }
      case QUEUED,
          BATCHED,
          PREPARING,
          STARTING,
          RUNNING,
          ASKING,
          PARKED,
          FROZEN,
          STOPPING,
          DRAINING,
          ENDED,
          LEFT,
          REFUSED -> {}
    }
  }

  /**
   * True if the workload depends only on the keeper. Workloads that run inside the daemon or are
   * connected to it cannot be handed over.
   */
  private static boolean supportsHandover(Guest guest) {
    return guest.spec().kind() == Kind.COMMAND;
  }

  static boolean isReadyForHandover(Guest guest) {
    boolean isStable =
        switch (guest.phase()) {
          case RUNNING, FROZEN, STOPPING -> true;
          case QUEUED,
              BATCHED,
              PREPARING,
              STARTING,
              OFFERING,
              PAUSING,
              PACKED,
              ASKING,
              PARKED,
              DRAINING,
              ENDED,
              LEFT,
              REFUSED ->
              false;
        };
    return isStable && guest.bodyThere() && supportsHandover(guest);
  }

  private void evict(Guest guest, Reason reason) {
    if (transition.isSuspendedForHome(guest)) {
      // Without a lease, the workload may not run to save itself or to handle SIGTERM.
      transition.abandonMigration(guest, reason.text());
      transition.evict(guest, reason);
      return;
    }
    switch (guest.phase()) {
      case QUEUED, PREPARING ->
          transition.refuse(guest.toBuilder(), RefusalCode.BLOCKED, reason.text());
      case RUNNING, OFFERING -> {
        transition.abandonMigration(guest, reason.text());
        if (HostTimeouts.supportsCheckpoints(guest.spec())) {
          transition.put(markForEviction(guest, Guest.Phase.PAUSING, reason));
          transition.addEffect(new HostEffect.PauseWorkload(guest.id(), guest.incarnation()));
        } else {
          stop(guest, reason);
        }
      }
      case PAUSING -> {
        transition.abandonMigration(guest, reason.text());
        transition.put(markForEviction(guest, Guest.Phase.PAUSING, reason));
      }
      // The task is already checkpointed, and resumes from its image whatever the home decides
      // about the migration.
      case PACKED, ASKING, PARKED -> {
        transition.abandonMigration(guest, reason.text());
        new DirectMigrations(transition).evictWithImage(guest, reason);
      }
      case BATCHED, STARTING, FROZEN -> stop(guest, reason);
      case STOPPING, DRAINING, ENDED, LEFT, REFUSED -> {}
    }
  }

  void stop(Guest guest, Reason reason) {
    transition.put(markForEviction(guest, Guest.Phase.STOPPING, reason));
    transition.addEffect(
        new HostEffect.StopWorkload(
            guest.id(), guest.incarnation(), guest.spec().graceMillis(), reason));
  }

  private static GuestBuilder markForEviction(Guest guest, Guest.Phase phase, Reason reason) {
    return guest.toBuilder().phase(phase).move(null).leaving(reason);
  }
}
