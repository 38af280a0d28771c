package dev.mosey.policy.host;

import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report.RefusalCode;

/** Evicts guests when the daemon shuts down or hands over to a successor. */
final class ShutdownDrain {
  private final HostTransition handling;

  ShutdownDrain(HostTransition handling) {
    this.handling = handling;
  }

  void leaveAll(Reason why) {
    handling.table.mode = HostInput.Mode.BLOCKED;
    for (Guest guest : handling.table.all()) {
      leave(guest, why);
    }
  }

  /**
   * Prepares a handover. Evicts the guests that the successor cannot adopt, and returns the others
   * to a stable phase. A migration whose commit has been requested is left for the home to decide.
   */
  void handOver(Reason why) {
    handling.table.mode = HostInput.Mode.BLOCKED;
    handling.table.handsOver = true;
    for (Guest guest : handling.table.all()) {
      if (guest.phase().awaitsStart() || guest.spec() == null || !canBeCarried(guest)) {
        leave(guest, why);
      } else {
        stay(guest, why);
      }
    }
  }

  private void stay(Guest guest, Reason why) {
    switch (guest.phase()) {
      case OFFERING -> {
        handling.moveOff(guest, why.text());
        handling.runOn(guest);
      }
      case PAUSING -> {
        handling.moveOff(guest, why.text());
        GuestBuilder draft = GuestBuilder.of(guest);
        draft.move = null;
        handling.put(draft);
      }
      case PACKED -> {
        handling.moveOff(guest, why.text());
        handling.resume(guest);
      }
      case QUEUED,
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
  private static boolean canBeCarried(Guest guest) {
    return guest.spec().kind() == Kind.COMMAND;
  }

  static boolean isCarried(Guest guest) {
    boolean steady =
        switch (guest.phase()) {
          case RUNNING, FROZEN, STOPPING -> true;
          case QUEUED,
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
    return steady && guest.bodyThere() && canBeCarried(guest);
  }

  private void leave(Guest guest, Reason why) {
    switch (guest.phase()) {
      case QUEUED, PREPARING ->
          handling.refuse(GuestBuilder.of(guest), RefusalCode.BLOCKED, why.text());
      case RUNNING, OFFERING -> {
        handling.moveOff(guest, why.text());
        if (HostTimeouts.savesItself(guest.spec())) {
          handling.put(leaving(guest, Guest.Phase.PAUSING, why));
          handling.add(new HostEffect.PauseBody(guest.id(), guest.incarnation()));
        } else {
          stop(guest, why);
        }
      }
      case PAUSING -> {
        handling.moveOff(guest, why.text());
        handling.put(leaving(guest, Guest.Phase.PAUSING, why));
      }
      // The task is already checkpointed, and resumes from its image whatever the home decides
      // about the migration.
      case PACKED, ASKING, PARKED -> {
        handling.moveOff(guest, why.text());
        handling.leave(guest, why);
      }
      case STARTING, FROZEN -> stop(guest, why);
      case STOPPING, DRAINING, ENDED, LEFT, REFUSED -> {}
    }
  }

  void stop(Guest guest, Reason why) {
    handling.put(leaving(guest, Guest.Phase.STOPPING, why));
    handling.add(
        new HostEffect.StopBody(guest.id(), guest.incarnation(), guest.spec().graceMillis(), why));
  }

  private static GuestBuilder leaving(Guest guest, Guest.Phase phase, Reason why) {
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.phase = phase;
    draft.move = null;
    draft.leaving = why;
    return draft;
  }
}
