package dev.mosey.policy.host;

import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;

/**
 * Handles a host's timer tick: expires leases, migrations and reservations, and triggers periodic
 * checkpoints and reports.
 */
final class HostTimeouts {
  /**
   * The time that the keeper is given to kill a workload after its lease expires. Homes use a
   * shorter margin.
   */
  private static final long KILL_TIMEOUT_MILLIS = 1_000;

  private final HostTransition transition;
  private final GuestTable table;

  HostTimeouts(HostTransition transition) {
    this.transition = transition;
    this.table = transition.table;
  }

  /** True if the lease is so close to expiry that a checkpoint is due. */
  static boolean isLeaseExpiring(Guest guest, HostTransition transition) {
    long requestedLeaseMillis = guest.lease().durationMillis(guest.spec());
    long defaultMarginMillis = transition.table.settings.checkpointMarginMillis();
    long marginMillis =
        requestedLeaseMillis > 0
            ? Math.min(defaultMarginMillis, requestedLeaseMillis / 4)
            : defaultMarginMillis;
    return guest.lease().isBounded()
        && guest.lease().remainingMillis(transition.now.bootMillis()) <= marginMillis;
  }

  void tick() {
    new LeaseExtension(transition).tick();
    table.failures.tick(transition);
    table.allGuests().forEach(this::checkGuest);
    if (transition.now.bootMillis() - table.lastResendMillis
        >= table.settings.reportIntervalMillis()) {
      table.lastResendMillis = transition.now.bootMillis();
      table.allGuests().forEach(new GuestMigrations(transition)::resend);
    }
    for (IncomingMigration incoming : table.incomingMigrations()) {
      if (transition.now.bootMillis() >= incoming.expiresAtMillis()) {
        table.remove(incoming);
        transition.markChanged();
      }
    }
    for (Map.Entry<NodeName, HomeConnection> entry : List.copyOf(table.connections().entrySet())) {
      boolean hasGuests = !table.guestsOf(entry.getKey()).isEmpty();
      if (entry.getValue().isReportDue(hasGuests, transition.now.bootMillis(), table.settings)) {
        transition.sendReport(entry.getKey());
      }
    }
  }

  private void checkGuest(Guest guest) {
    table.blocked.update(guest, transition);
    boolean isLeaseValid = guest.lease().isValidAt(transition.now.bootMillis());
    switch (guest.phase()) {
      case QUEUED -> {
        if (table.prefetchQueue.hasTimedOut(guest, transition)) {
          table.prefetchQueue.resetEstimate();
          transition.refuse(
              guest.toBuilder(),
              RefusalCode.FULL,
              table.self.node() + " no longer has free capacity");
        }
      }
      case PREPARING -> {
        long waitedMillis = transition.now.epochMillis() - guest.arrivedAtMillis();
        if (!isLeaseValid && waitedMillis > table.settings.reservationMillis()) {
          transition.refuse(
              guest.toBuilder(),
              RefusalCode.STALE,
              "timed out waiting for a lease from the home node");
        } else {
          transition.tryStart(guest);
        }
      }
      case BATCHED,
          STARTING,
          RUNNING,
          OFFERING,
          PAUSING,
          PACKED,
          ASKING,
          PARKED,
          FROZEN,
          STOPPING -> {
        if (!isLeaseValid) {
          onLeaseExpired(guest);
        } else {
          checkActiveGuest(guest);
        }
      }
      case LEFT -> abandonStuckWorkload(guest);
      case DRAINING, ENDED, REFUSED -> {}
    }
  }

  /** Keeps a guest that the keeper has suspended, and evicts any other. */
  private void onLeaseExpired(Guest guest) {
    transition.abandonMigration(guest, InterruptionReasons.LEASE_NOT_RENEWED.text());
    if (!shouldAwaitHome(guest)) {
      transition.evict(guest, InterruptionReasons.LEASE_NOT_RENEWED);
    } else if (guest.phase() == Guest.Phase.OFFERING) {
      transition.markRunning(guest);
    } else if (guest.phase() == Guest.Phase.PACKED || guest.phase() == Guest.Phase.PARKED) {
      transition.resume(guest);
    } else if (guest.move() != null) {
      transition.put(guest.toBuilder().move(null));
    }
  }

  private boolean shouldAwaitHome(Guest guest) {
    boolean hasUnsavedWork =
        switch (guest.phase()) {
          case BATCHED, STARTING, RUNNING, OFFERING, PAUSING, FROZEN -> guest.leaving() == null;
          // An image frees the slot and the memory, and survives a reboot.
          case PACKED, PARKED -> guest.checkpoint() == null;
          case QUEUED, PREPARING, ASKING, STOPPING, DRAINING, ENDED, LEFT, REFUSED -> false;
        };
    return hasUnsavedWork
        && transition.isSuspendedForHome(guest)
        && !table.isForgotten(guest.id().home())
        && table.rules.enforces(ProtocolRule.HOST_KEEPS_SUSPENDED_GUESTS);
  }

  /**
   * Stops waiting for a workload that cannot be killed or whose exit was never reported. The home
   * would also consider it dead once its lease has expired.
   */
  private void abandonStuckWorkload(Guest guest) {
    long nowMillis = transition.now.bootMillis();
    if (guest.bodyThere() && !guest.lease().isValidAt(nowMillis - KILL_TIMEOUT_MILLIS)) {
      if (guest.isCompletingImage()) {
        transition.addEffect(
            new HostEffect.KillWorkload(guest.id(), guest.incarnation(), guest.why()));
      }
      transition.put(guest.toBuilder().bodyThere(false));
    }
  }

  private void checkActiveGuest(Guest guest) {
    if (guest.phase() == Guest.Phase.RUNNING
        && supportsCheckpoints(guest.spec())
        && (isLeaseExpiring(guest, transition) && isSavedBeforeExpiry(guest.spec())
            || !table.isSuspendedForOwner(guest) && isCheckpointDue(guest))) {
      table.put(
          guest.toBuilder()
              .phase(Guest.Phase.PAUSING)
              .savedAtMillis(transition.now.bootMillis())
              .build());
      transition.addEffect(new HostEffect.PauseWorkload(guest.id(), guest.incarnation()));
      return;
    }
    boolean isMigrationTimedOut =
        guest.move() != null && transition.now.bootMillis() >= guest.move().until();
    if (!isMigrationTimedOut) {
      return;
    }
    if (guest.phase() == Guest.Phase.ASKING && Image.isPartial(guest.image())) {
      String failure = "the home has not confirmed that " + guest.move().node() + " runs the task";
      transition.abandonMigration(guest, failure);
      new DirectMigrations(transition)
          .evictWithImage(guest, InterruptionReasons.migrationFailed(failure));
    } else if (guest.phase() == Guest.Phase.ASKING) {
      // Reached only if the explorer has disabled the rule that the source waits for the home's
      // decision.
      transition.resume(guest);
    } else {
      new GuestMigrations(transition).abort(guest, guest.move().node() + " did not answer in time");
    }
  }

  /**
   * True if a periodic checkpoint is due in checkpoint mode. A Java program's worker takes its own
   * checkpoints without a restart.
   */
  private boolean isCheckpointDue(Guest guest) {
    long intervalMillis = guest.spec().checkpointMillis();
    return intervalMillis > 0
        && guest.spec().move() == MoveMode.CHECKPOINT
        && transition.now.bootMillis() - guest.savedAtMillis() >= intervalMillis;
  }

  /** A task that uses the home's files or a client's streams needs them for a checkpoint. */
  private static boolean isSavedBeforeExpiry(JobSpec spec) {
    return !spec.survivesLeaseExpiry() || spec.exports() == null && spec.attached() == null;
  }

  static boolean supportsCheckpoints(JobSpec spec) {
    return spec.move().saves();
  }
}
