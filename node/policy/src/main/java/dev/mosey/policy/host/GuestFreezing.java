package dev.mosey.policy.host;

import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.Report.RefusalCode;

/**
 * Guests that are frozen: a move to nowhere. Each is paused and packed as for any other move, and
 * leaves with its image, from which it goes on when its home gives it out again. One that can't be
 * packed stands still in its place.
 */
final class GuestFreezing {
  private final HostTransition handling;

  GuestFreezing(HostTransition handling) {
    this.handling = handling;
  }

  /** Its host wishes it: only what can be packed, and only where it runs without more ado. */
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

  /** Its home wishes it; said again until the report agrees. */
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
   * What is at home elsewhere stands still, wherever it is in its life, or goes on. What has not
   * begun is given back: it may begin at once on another node.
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
      // A start can't be paused, and of a move only its home decides: both are told again.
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

  /** It stands still: it leaves with what was packed, or stays as it is when that is nothing. */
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
