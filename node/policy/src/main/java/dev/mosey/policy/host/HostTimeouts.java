package dev.mosey.policy.host;

import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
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
  private static final long KILL_MILLIS = 1_000;

  private final HostTransition handling;
  private final GuestTable table;

  HostTimeouts(HostTransition handling) {
    this.handling = handling;
    this.table = handling.table;
  }

  /** True if the lease is so close to expiry that a checkpoint is due. */
  static boolean isEnding(Guest guest, HostTransition handling) {
    long asked = guest.spec().leaseMillis();
    long usual = handling.table.settings.checkpointMillis();
    long margin = asked > 0 ? Math.min(usual, asked / 4) : usual;
    return guest.lease().isBounded() && guest.lease().leftAt(handling.now.bootMillis()) <= margin;
  }

  void tick() {
    table.all().forEach(this::look);
    if (handling.now.bootMillis() - table.repeatedAtMillis >= table.settings.reportMillis()) {
      table.repeatedAtMillis = handling.now.bootMillis();
      table.all().forEach(new GuestMigrations(handling)::repeat);
    }
    for (IncomingMigration arrival : table.arrivals()) {
      if (handling.now.bootMillis() >= arrival.until()) {
        table.remove(arrival);
        handling.changed();
      }
    }
    for (Map.Entry<NodeName, HomeConnection> entry : List.copyOf(table.contacts().entrySet())) {
      boolean guests = !table.of(entry.getKey()).isEmpty();
      if (entry.getValue().isDue(guests, handling.now.bootMillis(), table.settings)) {
        handling.report(entry.getKey());
      }
    }
  }

  private void look(Guest guest) {
    boolean covered = guest.lease().coversAt(handling.now.bootMillis());
    switch (guest.phase()) {
      case QUEUED -> {
        long waited = handling.now.epochMillis() - guest.arrivedAtMillis();
        if (waited >= table.settings.aheadPatienceMillis()) {
          table.ahead.waitedInVain();
          handling.refuse(
              GuestBuilder.of(guest),
              RefusalCode.FULL,
              table.self.node() + " no longer has free capacity");
        }
      }
      case PREPARING -> {
        long waited = handling.now.epochMillis() - guest.arrivedAtMillis();
        if (!covered && waited > table.settings.reservationMillis()) {
          handling.refuse(
              GuestBuilder.of(guest),
              RefusalCode.STALE,
              "timed out waiting for a lease from the home node");
        } else {
          handling.tryStart(guest);
        }
      }
      case STARTING, RUNNING, OFFERING, PAUSING, PACKED, ASKING, PARKED, FROZEN, STOPPING -> {
        if (!covered) {
          handling.moveOff(guest, InterruptionReasons.LEASE_NOT_RENEWED.text());
          handling.leave(guest, InterruptionReasons.LEASE_NOT_RENEWED);
        } else {
          running(guest);
        }
      }
      case LEFT -> giveUpBody(guest);
      case DRAINING, ENDED, REFUSED -> {}
    }
  }

  /**
   * Stops waiting for a workload that cannot be killed or whose exit was never reported. The home
   * would also consider it dead once its lease has expired.
   */
  private void giveUpBody(Guest guest) {
    long now = handling.now.bootMillis();
    if (guest.bodyThere() && !guest.lease().coversAt(now - KILL_MILLIS)) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.bodyThere = false;
      handling.put(draft);
    }
  }

  private void running(Guest guest) {
    if (guest.phase() == Guest.Phase.RUNNING
        && savesItself(guest.spec())
        && (isEnding(guest, handling) || !table.rests(guest) && isCheckpointDue(guest))) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.phase = Guest.Phase.PAUSING;
      draft.savedAtMillis = handling.now.bootMillis();
      table.put(draft.done());
      handling.add(new HostEffect.PauseBody(guest.id(), guest.incarnation()));
      return;
    }
    boolean timeIsUp = guest.move() != null && handling.now.bootMillis() >= guest.move().until();
    if (!timeIsUp) {
      return;
    }
    if (guest.phase() == Guest.Phase.ASKING) {
      // Reached only if the explorer has disabled the rule that the source waits for the home's
      // decision.
      handling.resume(guest);
    } else {
      new GuestMigrations(handling).giveUp(guest, guest.move().node() + " did not answer in time");
    }
  }

  /**
   * True if a periodic checkpoint is due in checkpoint mode. A Java program's worker takes its own
   * checkpoints without a restart.
   */
  private boolean isCheckpointDue(Guest guest) {
    long every = guest.spec().checkpointMillis();
    return every > 0
        && guest.spec().move() == MoveMode.CHECKPOINT
        && handling.now.bootMillis() - guest.savedAtMillis() >= every;
  }

  static boolean savesItself(JobSpec spec) {
    return spec.move().saves();
  }
}
