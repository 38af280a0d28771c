package dev.mosey.policy.host;

import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Reason;

/** Cancels a guest on its host, for a user who cannot reach the task's home. */
final class GuestCancellation {
  private GuestCancellation() {}

  /** False if there is no such guest, or if it has exited or is known to continue elsewhere. */
  static boolean canCancel(Guest guest) {
    if (guest == null || guest.exit() != null) {
      return false;
    }
    Cause cause = Reason.causeOf(guest.why());
    return cause != Cause.MIGRATED && cause != Cause.SUPERSEDED;
  }

  static void cancel(HostTransition transition, HostInput.Cancel request) {
    Guest guest = transition.table.latestAttempt(request.id());
    if (!canCancel(guest) || guest.isCancelledOnHost()) {
      return;
    }
    Reason reason = InterruptionReasons.cancelledOnHost(request.user(), guest.id().home());
    transition.abandonMigration(guest, reason.text());
    GuestBuilder builder = guest.toBuilder().leaving(reason).image(null).move(null);
    // After the commit request, a live command may already run on the target.
    if (!guest.bodyThere()
        || (guest.isRequestingCommit() && guest.spec().movesAsItIs())
        || guest.phase().isTerminal()
        || !guest.lease().isValidAt(transition.now.bootMillis())) {
      builder.endedAtMillis(transition.now.epochMillis());
      transition.evict(builder.build(), reason);
      return;
    }
    transition.resumeForTermination(guest);
    new ShutdownDrain(transition).stop(builder.build(), reason);
    // The cancellation must survive a crash during the grace period.
    builder.phase(Guest.Phase.LEFT);
    builder.why(reason);
    transition.addEffect(new HostEffect.SpoolPut(builder.build()));
  }
}
