package dev.mosey.policy.host;

import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.Report.RefusalCode;

/**
 * Freezes and thaws guests. A freeze is a migration without a target: the guest is paused,
 * checkpointed and removed, and resumes from its image when the home places it again. A guest that
 * cannot be checkpointed is suspended in place.
 */
final class GuestFreezing {
  private final HostTransition handling;

  GuestFreezing(HostTransition handling) {
    this.handling = handling;
  }

  /**
   * Freezes a guest on the host's initiative, if it is running, unlocked and supports checkpoints.
   */
  void byHost(Guest guest, FrozenBy by) {
    boolean can =
        guest != null
            && guest.phase() == Guest.Phase.RUNNING
            && guest.spec().move().saves()
            && !guest.spec().lock()
            && !handling.table.handsOver;
    if (can) {
      freeze(guest, by);
    }
  }

  /** Applies a freeze or thaw order. The home repeats the order until a report confirms it. */
  void byHome(Guest guest, boolean frozen) {
    if (guest == null) {
      return;
    }
    if (frozen) {
      freeze(guest, FrozenBy.HAND);
    } else {
      goOn(guest);
    }
  }

  /**
   * Suspends the guests of other homes while the machine's owner is active, and resumes them
   * afterwards. Guests that have not started are refused, so that they can start elsewhere at once.
   */
  void ownerNeeds(boolean all) {
    handling.table.ownerNeeds = all;
    for (Guest guest : handling.table.all()) {
      boolean own = guest.id().home().equals(handling.table.self.node());
      boolean standsAnyway = guest.phase() == Guest.Phase.FROZEN;
      if (own || standsAnyway || guest.phase().isOver()) {
        continue;
      }
      if (guest.bodyThere()) {
        handling.add(new HostEffect.RestBody(guest.id(), guest.incarnation(), all));
        handling.reportSoon(guest.id().home());
      } else if (all && guest.phase().awaitsStart() && guest.startImage() == null) {
        String why = handling.table.self.node() + " is needed by its owner";
        handling.refuse(GuestBuilder.of(guest), RefusalCode.BLOCKED, why);
      }
    }
    handling.changed();
  }

  private void freeze(Guest guest, FrozenBy by) {
    switch (guest.phase()) {
      case QUEUED, PREPARING ->
          handling.refuse(GuestBuilder.of(guest), RefusalCode.STOPPED, "the task is being frozen");
      case RUNNING, OFFERING -> {
        pausing(guest, by);
        handling.add(new HostEffect.PauseBody(guest.id(), guest.incarnation()));
      }
      case PAUSING -> pausing(guest, by);
      case PACKED, PARKED -> {
        handling.moveOff(guest, "the task is being frozen");
        GuestBuilder draft = GuestBuilder.of(guest);
        draft.move = null;
        draft.frozen = by;
        stands(draft);
      }
      // A starting workload cannot pause, and only the home resolves a commit request. The order
      // will be repeated.
      case STARTING, ASKING -> {}
      case FROZEN, STOPPING, DRAINING, ENDED, LEFT, REFUSED -> {}
    }
  }

  private void pausing(Guest guest, FrozenBy by) {
    handling.moveOff(guest, "the task is being frozen");
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.phase = Guest.Phase.PAUSING;
    draft.move = null;
    draft.frozen = by;
    handling.put(draft);
  }

  /**
   * Completes the freeze of a paused guest. With an image, the guest leaves the host. Without one,
   * it stays suspended if the freeze was manual, and resumes otherwise.
   */
  void stands(GuestBuilder draft) {
    if (draft.image != null) {
      handling.leave(
          draft.done(), InterruptionReasons.frozen(draft.frozen, handling.table.self.node()));
    } else if (draft.frozen == FrozenBy.HAND) {
      draft.phase = Guest.Phase.FROZEN;
      handling.put(draft);
    } else {
      handling.resume(draft.done());
    }
  }

  private void goOn(Guest guest) {
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.frozen = null;
    if (guest.phase() == Guest.Phase.FROZEN) {
      boolean rests = handling.table.rests(guest);
      handling.add(new HostEffect.RestBody(guest.id(), guest.incarnation(), rests));
      handling.resume(draft.done());
    } else if (guest.phase() == Guest.Phase.PAUSING && guest.frozen() == FrozenBy.HAND) {
      handling.put(draft);
    }
  }
}
