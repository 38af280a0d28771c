package dev.mosey.policy.host;

import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The context for handling one host input. Holds the state, the time and the collected effects, and
 * provides the state changes that all handlers share.
 */
final class HostTransition {
  private static final int SIGKILL = 9;

  final GuestTable table;
  final ClockReading now;
  private final List<HostEffect> effects = new ArrayList<>();
  private final Map<NodeName, Long> reportSlackByHome = new LinkedHashMap<>();
  private final List<Guest> changedGuests = new ArrayList<>();
  private boolean hasChanged;

  HostTransition(GuestTable table, ClockReading now) {
    this.table = table;
    this.now = now;
  }

  List<HostEffect> finish() {
    for (Guest guest : changedGuests) {
      // A guest may pass through several phases in one transition. Only the last one is reported.
      Guest latest = table.guest(guest.id(), guest.incarnation());
      reportSlackByHome.merge(
          guest.id().home(), latest == null ? 0 : ReportSlack.of(latest, this), Math::min);
    }
    reportSlackByHome.forEach((home, slack) -> effects.add(new HostEffect.ReportSoon(home, slack)));
    if (hasChanged) {
      effects.add(new HostEffect.GuestsChanged());
    }
    return effects;
  }

  void addEffect(HostEffect effect) {
    effects.add(effect);
  }

  void send(NodeName recipient, WireMessage message) {
    effects.add(new HostEffect.Send(recipient, message));
  }

  void markChanged() {
    hasChanged = true;
  }

  void setCapacity(Capacity capacity, HostInput.Mode mode) {
    table.capacity = capacity;
    table.mode = mode;
    markChanged();
  }

  void onGpusSampled(HostInput.GpusSampled sample) {
    table.gpus.onSample(sample, table.allGuests());
    markChanged();
  }

  void scheduleReport(NodeName home) {
    reportSlackByHome.put(home, 0L);
  }

  boolean isSuspendedForHome(Guest guest) {
    return guest.isSuspendedForHome(now.bootMillis());
  }

  /** Stores the guest and schedules a report to its home. */
  Guest put(GuestBuilder builder) {
    Guest guest = builder.build();
    table.put(guest);
    hasChanged = true;
    changedGuests.add(guest);
    return guest;
  }

  /** Marks an attempt as no longer running. The guest is retained until its home drops it. */
  void finishAttempt(GuestBuilder builder, Guest.Phase phase, Reason reason) {
    builder.phase(phase);
    builder.why(reason);
    builder.move(null);
    if (Reason.causeOf(builder.leaving()) == Cause.CANCELLED_ON_HOST) {
      applyCancellation(builder);
    }
    long deadline = builder.lease().deadlineMillis();
    boolean isLeaseExpired =
        builder.lease().isBounded() && !builder.lease().isValidAt(now.bootMillis());
    builder.cutOff(
        phase == Guest.Phase.LEFT && isLeaseExpired && table.awakeSinceMillis < deadline);
    Guest guest = put(builder);
    if (guest.phase() != Guest.Phase.REFUSED) {
      effects.add(new HostEffect.SpoolPut(guest));
    }
  }

  /** A cancellation on this host takes precedence over however the attempt actually stopped. */
  private static void applyCancellation(GuestBuilder builder) {
    builder.why(builder.leaving());
    if (builder.exit() != null) {
      builder.exit(builder.exit().withReason(builder.why()));
    } else {
      builder.phase(Guest.Phase.LEFT);
      builder.image(null);
    }
  }

  void refuse(GuestBuilder builder, RefusalCode code, String reason) {
    builder.refusal(code);
    builder.bodyThere(false);
    finishAttempt(builder, Guest.Phase.REFUSED, NodeReasons.refused(code, reason));
  }

  /**
   * Kills the workload and marks the guest as having left. Reports show that state only once the
   * workload has exited.
   */
  void evict(Guest guest, Reason reason) {
    if (guest.bodyThere()) {
      effects.add(new HostEffect.KillWorkload(guest.id(), guest.incarnation(), reason));
    }
    GuestBuilder builder = guest.toBuilder();
    if (isSuspendedForHome(guest)) {
      // The timeout for the kill counts from the deadline, which may be days ago.
      builder.lease(new Lease(now.bootMillis()));
    }
    finishAttempt(builder, Guest.Phase.LEFT, reason);
  }

  /**
   * Starts the workload if all preconditions hold. A nearly expired lease is not enough, because it
   * would run out before the reply to the next report arrives.
   */
  void tryStart(Guest guest) {
    if (guest.phase() != Guest.Phase.PREPARING) {
      return;
    }

    if (!guest.imageReady()
        || HostTimeouts.isLeaseExpiring(guest, this)
        || table.hasOtherWorkload(guest)) {
      return;
    }
    Map<String, List<String>> devices = table.freeDevices(guest.spec().resources());
    if (devices == null && !guest.forced() && table.lacksUnoccupiedGpus(guest.spec().resources())) {
      refuse(guest.toBuilder(), RefusalCode.FULL, table.self.node() + " no longer has a free GPU");
      return;
    }
    if (devices == null) {
      return; // Retried when the workloads that hold the devices have exited.
    }
    GuestBuilder builder =
        guest.toBuilder().phase(Guest.Phase.STARTING).bodyThere(true).devices(devices);
    table.gpus.onAssigned(devices);
    effects.add(HostEffect.StartWorkload.of(put(builder)));
    if (table.isSuspendedForOwner(guest)) {
      effects.add(
          new HostEffect.SuspendWorkload(guest.id(), guest.incarnation(), /* isSuspended= */ true));
    }
  }

  /**
   * Abandons the migration on this host. If the commit has been requested, the target keeps its
   * reservation, because the home may still commit.
   */
  void abandonMigration(Guest guest, String reason) {
    if (guest.isRequestingCommit()) {
      reportMigrationResult(guest, guest.move(), reason);
    } else {
      abortMigration(guest, reason);
    }
  }

  /**
   * Aborts the migration and withdraws the offer. Valid only if the commit was never requested or
   * the home has rejected it.
   */
  void abortMigration(Guest guest, String reason) {
    Guest.Move move = guest.move();
    if (move != null) {
      send(move.node(), new OfferWithdrawn(guest.id(), guest.incarnation(), move.number()));
      reportMigrationResult(guest, move, reason);
    }
  }

  /** Aborts the migration because the guest could not be checkpointed. */
  void abortOnCheckpointFailure(Guest guest, String reason) {
    Guest.Move move = guest.move();
    if (move != null) {
      send(move.node(), new OfferWithdrawn(guest.id(), guest.incarnation(), move.number()));
      cancelCopy(guest);
      effects.add(HostEffect.MigrationFinished.checkpointFailed(guest.id(), move.target(), reason));
    }
  }

  void cancelCopy(Guest guest) {
    if (guest.copiesMemory()) {
      effects.add(new HostEffect.CancelCopy(guest.id(), guest.incarnation()));
    }
  }

  void abortOnRestoreFailure(Guest guest, String reason) {
    Guest.Move move = guest.move();
    send(move.node(), new OfferWithdrawn(guest.id(), guest.incarnation(), move.number()));
    reportMigrationResult(guest, move, reason, StayReason.OTHER_MACHINES);
  }

  void reportMigrationResult(Guest guest, Guest.Move move, String failure) {
    reportMigrationResult(guest, move, failure, /* obstacle= */ null);
  }

  private void reportMigrationResult(
      Guest guest, Guest.Move move, String failure, StayReason obstacle) {
    cancelCopy(guest);
    HostId target = move.target();
    long pauseMillis = move.pausedAtMillis() == 0 ? 0 : now.epochMillis() - move.pausedAtMillis();
    long imageBytes = guest.image() == null ? 0 : guest.image().blob().bytes();
    effects.add(
        new HostEffect.MigrationFinished(
            guest.id(), target, failure, Math.max(0, pauseMillis), imageBytes, obstacle));
  }

  /**
   * Resumes a paused workload, or evicts the guest if its workload is gone or is being killed by
   * the keeper. A workload that is suspended for its home runs only after the next renewal.
   */
  void resume(Guest guest) {
    boolean isBeingKilled =
        !guest.lease().isValidAt(now.bootMillis()) && !isSuspendedForHome(guest);
    if (!guest.bodyThere() || isBeingKilled) {
      evict(
          guest,
          guest.bodyThere()
              ? InterruptionReasons.LEASE_NOT_RENEWED
              : InterruptionReasons.PROCESS_GONE);
      return;
    }
    effects.add(new HostEffect.ResumeWorkload(guest.id(), guest.incarnation()));
    markRunning(guest);
  }

  /**
   * Resumes a paused live command so that it can handle SIGTERM. Valid only if no migration can be
   * committed any more.
   */
  void resumeForTermination(Guest guest) {
    if (guest.phase().mayLeave()
        && guest.spec().movesAsItIs()
        && table.rules.enforces(ProtocolRule.SOURCE_RESUMES_BEFORE_STOP)) {
      effects.add(new HostEffect.ResumeWorkload(guest.id(), guest.incarnation()));
    }
  }

  void markRunning(Guest guest) {
    put(
        guest.toBuilder()
            .phase(Guest.Phase.RUNNING)
            .move(null)
            .frozen(null)
            .image(guest.checkpoint()));
  }

  /** Sends a home a report of its guests on this host. */
  void sendReport(NodeName home) {
    HomeConnection connection = table.connection(home);
    List<Guest> guests = table.guestsOf(home);
    if (!guests.isEmpty()) {
      connection.recordGuestActivity(now.bootMillis());
    }
    // Only finished guests can wait, and the home's answer makes room for them in the next report.
    List<Report.Guest> entries = new ArrayList<>();
    int finishedCount = 0;
    for (Guest guest : guests) {
      if (!guest.phase().isTerminal() || ++finishedCount <= table.settings.reportGuestsMax()) {
        entries.add(toReportEntry(table, guest));
      }
    }
    boolean isPartial = entries.size() < guests.size();
    connection.setHasOmittedGuests(isPartial);
    long seq = connection.recordReportSent(now.bootMillis(), table.settings.sendTimesMax());
    reportSlackByHome.remove(home);
    changedGuests.removeIf(guest -> guest.id().home().equals(home));
    send(
        home,
        new Report(
            table.self,
            seq,
            connection.booksId(),
            entries,
            isPartial,
            table.oldestGuestSession,
            /* machine= */ null,
            table.restartMillis));
  }

  static Report.Guest toReportEntry(GuestTable table, Guest guest) {
    return new Report.Guest(
        guest.id(),
        guest.incarnation(),
        toReportedState(table, guest),
        guest.cpuMillis(),
        guest.rssBytes(),
        guest.progress(),
        guest.wroteAtMillis(),
        guest.checkpointFailure(),
        guest.lease().confirmed() ? guest.lease().shortened().id() : 0,
        table.gpus.indicesOf(guest, table.capacity),
        Objects.requireNonNullElse(guest.lastSignal(), ""),
        guest.restoreFailure(),
        DirectMigrations.progressOf(guest));
  }

  private static GuestState toReportedState(GuestTable table, Guest guest) {
    boolean isBeingEvicted = guest.phase() == Guest.Phase.LEFT && guest.bodyThere();
    boolean isStoppingForMigration =
        guest.phase() == Guest.Phase.ASKING && !guest.isRequestingCommit();
    if (isBeingEvicted || isStoppingForMigration) {
      // The workload is being killed. No new attempt may start until it has exited.
      return new GuestState.Running(guest.startedAtMillis(), /* checkpoint= */ null);
    }
    if (guest.phase() == Guest.Phase.LEFT && guest.isCancelledOnHost()) {
      // An older home would requeue a task that has merely left.
      return new GuestState.Ended(
          Exit.signal(SIGKILL).withReason(guest.why()),
          guest.ends(),
          guest.endedAtMillis() == 0 ? 0 : guest.startedAtMillis(),
          guest.endedAtMillis());
    }
    if (guest.phase() == Guest.Phase.RUNNING && table.isSuspendedForOwner(guest)) {
      return new GuestState.Running(
          guest.startedAtMillis(), guest.image(), /* frozen= */ true, FrozenBy.OWNER);
    }
    return switch (guest.phase()) {
      case QUEUED, BATCHED, PREPARING -> new GuestState.Preparing();
      // A pre-copy image is meant for the target only. The home will get a newer one.
      case STARTING, RUNNING, OFFERING, PAUSING, PARKED, STOPPING ->
          new GuestState.Running(
              guest.startedAtMillis(),
              guest.move() == null || guest.copiesMemory() ? guest.checkpoint() : null);
      case PACKED, DRAINING ->
          new GuestState.Running(guest.startedAtMillis(), /* checkpoint= */ null);
      case FROZEN ->
          new GuestState.Running(
              guest.startedAtMillis(), /* checkpoint= */ null, /* frozen= */ true);
      case ASKING ->
          new GuestState.AsksToMove(
              guest.move().number(),
              guest.move().target(),
              guest.image(),
              guest.ends(),
              guest.move().reason(),
              guest.move().gainSeconds(),
              guest.move().pausedAtMillis(),
              guest.move().pausedMillis());
      case LEFT ->
          new GuestState.Left(
              guest.checkpoint(),
              guest.ends(),
              Reason.textOf(guest.why()),
              guest.cutOff(),
              guest.frozen(),
              Reason.causeOf(guest.why()));
      case REFUSED -> new GuestState.Refused(guest.refusal(), guest.why().text());
      case ENDED ->
          new GuestState.Ended(
              guest.exit(),
              guest.ends(),
              guest.startedAtMillis(),
              guest.endedAtMillis(),
              guest.image());
    };
  }
}
