package dev.mosey.policy.host;

import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.Report.RefusalCode;

/**
 * Freezes and thaws guests. A freeze is a migration without a target: the guest is paused,
 * checkpointed and removed, and resumes from its image when the home places it again. A guest that
 * cannot be checkpointed is suspended in place.
 */
final class GuestFreezing {
  private static final long RETRY_MILLIS = 1_000;
  private static final int SIGTERM = 15;

  private final HostTransition transition;

  GuestFreezing(HostTransition transition) {
    this.transition = transition;
  }

  /**
   * Freezes a guest on the host's initiative, if it is running, unlocked and supports checkpoints.
   * Ends a slot.
   */
  void freezeByHost(Guest guest, FrozenBy frozenBy) {
    if (guest != null && guest.isSlot()) {
      endSlot(guest);
      return;
    }
    if (frozenBy == FrozenBy.SLEEP) {
      // The guest cannot keep running here, so its lock and any migration are overridden.
      if (guest != null
          && guest.spec() != null
          && !guest.phase().isTerminal()
          && !transition.table.isHandingOver
          && (guest.phase().awaitsStart() || guest.spec().move().saves())) {
        freeze(guest, frozenBy);
      }
      return;
    }
    boolean canFreeze =
        guest != null
            && guest.phase() == Guest.Phase.RUNNING
            && guest.spec().move().saves()
            && !guest.spec().lock()
            && !transition.table.isHandingOver;
    if (canFreeze) {
      freeze(guest, frozenBy);
    }
  }

  /** A slot exits normally once it has sent its process home. The request may be repeated. */
  private void endSlot(Guest guest) {
    if (guest.phase() == Guest.Phase.RUNNING) {
      transition.addEffect(
          new HostEffect.SignalWorkload(
              guest.id(), guest.incarnation(), SIGTERM, SignalTarget.ALL, /* step= */ null));
    }
  }

  /** Applies a freeze or thaw order. The home repeats the order until a report confirms it. */
  void onFreezeOrder(Guest guest, boolean shouldFreeze) {
    if (guest == null) {
      return;
    }
    if (!shouldFreeze) {
      thaw(guest);
    } else if (!hasJustFailedToCheckpoint(guest)) {
      freeze(guest, FrozenBy.HAND);
    }
  }

  /** Each failure is reported, and the reply repeats the order, which would make a busy loop. */
  private boolean hasJustFailedToCheckpoint(Guest guest) {
    return guest.checkpointFailure() != null
        && Math.abs(transition.now.epochMillis() - guest.checkpointFailure().atMillis())
            < RETRY_MILLIS;
  }

  /**
   * Suspends the guests of other homes while the machine's owner is active, and resumes them
   * afterwards. Guests that have not started are refused, so that they can start elsewhere at once.
   */
  void setOwnerActive(boolean isOwnerActive) {
    transition.table.isOwnerActive = isOwnerActive;
    for (Guest guest : transition.table.allGuests()) {
      boolean isLocal = guest.id().home().equals(transition.table.self.node());
      boolean isAlreadyFrozen = guest.phase() == Guest.Phase.FROZEN;
      if (isLocal || isAlreadyFrozen || guest.phase().isTerminal()) {
        continue;
      }
      if (guest.bodyThere() && guest.isSlot()) {
        if (isOwnerActive) {
          endSlot(guest);
        }
      } else if (guest.bodyThere()) {
        transition.addEffect(
            new HostEffect.SuspendWorkload(guest.id(), guest.incarnation(), isOwnerActive));
        transition.scheduleReport(guest.id().home());
      } else if (isOwnerActive && guest.phase().awaitsStart() && guest.startImage() == null) {
        String reason = transition.table.self.node() + " is needed by its owner";
        transition.refuse(guest.toBuilder(), RefusalCode.BLOCKED, reason);
      }
    }
    transition.markChanged();
  }

  private void freeze(Guest guest, FrozenBy frozenBy) {
    if (transition.isSuspendedForHome(guest)) {
      return;
    }
    switch (guest.phase()) {
      case QUEUED, PREPARING ->
          transition.refuse(guest.toBuilder(), RefusalCode.STOPPED, "the task is being frozen");
      case RUNNING, OFFERING -> {
        markPausing(guest, frozenBy);
        transition.addEffect(new HostEffect.PauseWorkload(guest.id(), guest.incarnation()));
      }
      case PAUSING -> markPausing(guest, frozenBy);
      case PACKED, PARKED -> {
        transition.abandonMigration(guest, "the task is being frozen");
        GuestBuilder builder = guest.toBuilder().move(null).frozen(frozenBy);
        completeFreeze(builder);
      }
      // A starting workload cannot pause, and only the home resolves a commit request. The order
      // will be repeated.
      case BATCHED, STARTING, ASKING -> {}
      case FROZEN, STOPPING, DRAINING, ENDED, LEFT, REFUSED -> {}
    }
  }

  private void markPausing(Guest guest, FrozenBy frozenBy) {
    transition.abandonMigration(guest, "the task is being frozen");
    transition.put(guest.toBuilder().phase(Guest.Phase.PAUSING).move(null).frozen(frozenBy));
  }

  /**
   * Completes the freeze of a paused guest. With an image, the guest leaves the host. Without one,
   * it stays suspended if the freeze was manual, and resumes otherwise.
   */
  void completeFreeze(GuestBuilder builder) {
    if (Image.isPartial(builder.image())) {
      new DirectMigrations(transition).discardPartialImage(builder.build());
    } else if (builder.image() != null) {
      transition.evict(
          builder.build(),
          InterruptionReasons.frozen(builder.frozen(), transition.table.self.node()));
    } else if (builder.frozen() == FrozenBy.HAND) {
      builder.phase(Guest.Phase.FROZEN);
      transition.put(builder);
    } else {
      transition.resume(builder.build());
    }
  }

  private void thaw(Guest guest) {
    GuestBuilder builder = guest.toBuilder().frozen(null);
    if (guest.phase() == Guest.Phase.FROZEN) {
      boolean isSuspended = transition.table.isSuspendedForOwner(guest);
      transition.addEffect(
          new HostEffect.SuspendWorkload(guest.id(), guest.incarnation(), isSuspended));
      transition.resume(builder.build());
    } else if (guest.phase() == Guest.Phase.PAUSING && guest.frozen() == FrozenBy.HAND) {
      transition.put(builder);
    }
  }
}
