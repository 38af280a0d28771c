package dev.mosey.policy.host;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The context for handling one host input. Holds the state, the time and the collected effects, and
 * provides the state changes that all handlers share.
 */
final class HostTransition {
  final GuestTable table;
  final ClockReading now;
  private final List<HostEffect> effects = new ArrayList<>();
  private final Set<NodeName> reportSoon = new LinkedHashSet<>();
  private boolean changed;

  HostTransition(GuestTable table, ClockReading now) {
    this.table = table;
    this.now = now;
  }

  List<HostEffect> effects() {
    reportSoon.forEach(home -> effects.add(new HostEffect.ReportSoon(home)));
    if (changed) {
      effects.add(new HostEffect.GuestsChanged());
    }
    return effects;
  }

  void add(HostEffect effect) {
    effects.add(effect);
  }

  void send(NodeName to, WireMessage message) {
    effects.add(new HostEffect.Send(to, message));
  }

  void changed() {
    changed = true;
  }

  void reportSoon(NodeName home) {
    reportSoon.add(home);
  }

  /** Stores the guest and schedules a report to its home. */
  Guest put(GuestBuilder draft) {
    Guest guest = draft.done();
    table.put(guest);
    changed = true;
    reportSoon(guest.id().home());
    return guest;
  }

  /** Marks an attempt as no longer running. The guest is retained until its home drops it. */
  void over(GuestBuilder draft, Guest.Phase phase, Reason why) {
    draft.phase = phase;
    draft.why = why;
    draft.move = null;
    long deadline = draft.lease.deadlineMillis();
    boolean lapsed = draft.lease.isBounded() && !draft.lease.coversAt(now.bootMillis());
    draft.cutOff = phase == Guest.Phase.LEFT && lapsed && table.awakeSinceMillis < deadline;
    Guest guest = put(draft);
    if (phase != Guest.Phase.REFUSED) {
      effects.add(new HostEffect.SpoolPut(guest));
    }
  }

  void refuse(GuestBuilder draft, RefusalCode code, String why) {
    draft.refusal = code;
    draft.bodyThere = false;
    over(draft, Guest.Phase.REFUSED, NodeReasons.refused(code, why));
  }

  /**
   * Kills the workload and marks the guest as having left. Reports show that state only once the
   * workload has exited.
   */
  void leave(Guest guest, Reason why) {
    if (guest.bodyThere()) {
      effects.add(new HostEffect.KillBody(guest.id(), guest.incarnation(), why));
    }
    over(GuestBuilder.of(guest), Guest.Phase.LEFT, why);
  }

  /**
   * Starts the workload if all preconditions hold. A nearly expired lease is not enough, because it
   * would run out before the reply to the next report arrives.
   */
  void tryStart(Guest guest) {
    boolean another =
        table.guests(guest.id()).stream()
            .anyMatch(other -> other.incarnation() != guest.incarnation() && other.bodyThere());
    if (guest.phase() != Guest.Phase.PREPARING
        || !guest.imageReady()
        || HostTimeouts.isEnding(guest, this)
        || another) {
      return;
    }
    Map<String, List<String>> devices = table.freeDevices(guest.spec().resources());
    if (devices == null) {
      return; // Retried when the workloads that hold the devices have exited.
    }
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.phase = Guest.Phase.STARTING;
    draft.bodyThere = true;
    draft.devices = devices;
    effects.add(HostEffect.StartBody.of(put(draft)));
    if (table.rests(guest)) {
      effects.add(new HostEffect.RestBody(guest.id(), guest.incarnation(), true));
    }
  }

  /**
   * Abandons the migration on this host. If the commit has been requested, the target keeps its
   * reservation, because the home may still commit.
   */
  void moveOff(Guest guest, String why) {
    if (guest.asks()) {
      moveOver(guest, guest.move(), why);
    } else {
      moveRefused(guest, why);
    }
  }

  /**
   * Aborts the migration and withdraws the offer. Valid only if the commit was never requested or
   * the home has rejected it.
   */
  void moveRefused(Guest guest, String why) {
    Guest.Move move = guest.move();
    if (move != null) {
      send(move.node(), new OfferWithdrawn(guest.id(), guest.incarnation(), move.number()));
      moveOver(guest, move, why);
    }
  }

  /** Aborts the migration because the guest could not be checkpointed. */
  void moveUnsaved(Guest guest, String why) {
    Guest.Move move = guest.move();
    if (move != null) {
      send(move.node(), new OfferWithdrawn(guest.id(), guest.incarnation(), move.number()));
      effects.add(new HostEffect.MoveOver(guest.id(), move.target(), why, 0, 0, true));
    }
  }

  void moveOver(Guest guest, Guest.Move move, String failed) {
    HostId target = move.target();
    long pause = move.pausedAtMillis() == 0 ? 0 : now.epochMillis() - move.pausedAtMillis();
    long carried = guest.image() == null ? 0 : guest.image().blob().bytes();
    effects.add(
        new HostEffect.MoveOver(guest.id(), target, failed, Math.max(0, pause), carried, false));
  }

  /**
   * Resumes a paused workload, or evicts the guest if its workload is gone or its lease has
   * expired.
   */
  void resume(Guest guest) {
    if (!guest.bodyThere() || !guest.lease().coversAt(now.bootMillis())) {
      leave(
          guest,
          guest.bodyThere()
              ? InterruptionReasons.LEASE_NOT_RENEWED
              : InterruptionReasons.PROCESS_GONE);
      return;
    }
    effects.add(new HostEffect.ResumeBody(guest.id(), guest.incarnation()));
    runOn(guest);
  }

  void runOn(Guest guest) {
    GuestBuilder draft = GuestBuilder.of(guest);
    draft.phase = Guest.Phase.RUNNING;
    draft.move = null;
    draft.frozen = null;
    put(draft);
  }

  /** Sends a home a report of its guests on this host. */
  void report(NodeName home) {
    HomeConnection contact = table.contact(home);
    List<Guest> guests = table.of(home);
    if (!guests.isEmpty()) {
      contact.hasGuests(now.bootMillis());
    }
    boolean partial = guests.size() > table.settings.reportGuestsMax();
    if (partial) {
      guests =
          guests.stream()
              .sorted(Comparator.comparing(guest -> guest.phase().isOver()))
              .limit(table.settings.reportGuestsMax())
              .toList();
    }
    long seq = contact.send(now.bootMillis(), table.settings.sendsRemembered());
    reportSoon.remove(home);
    send(
        home,
        new Report(
            table.self,
            seq,
            contact.books(),
            guests.stream().map(guest -> reported(table, guest)).toList(),
            partial,
            table.continues));
  }

  static Report.Guest reported(GuestTable table, Guest guest) {
    return new Report.Guest(
        guest.id(),
        guest.incarnation(),
        state(table, guest),
        guest.cpuMillis(),
        guest.rssBytes(),
        guest.progress(),
        guest.wroteAtMillis(),
        guest.checkpointFailure());
  }

  private static GuestState state(GuestTable table, Guest guest) {
    boolean left = guest.phase() == Guest.Phase.LEFT && guest.bodyThere();
    boolean moves = guest.phase() == Guest.Phase.ASKING && !guest.asks();
    if (left || moves) {
      // The workload is being killed. No new attempt may start until it has exited.
      return new GuestState.Running(guest.startedAtMillis(), null);
    }
    if (guest.phase() == Guest.Phase.RUNNING && table.rests(guest)) {
      return new GuestState.Running(guest.startedAtMillis(), guest.image(), true, FrozenBy.OWNER);
    }
    return switch (guest.phase()) {
      case QUEUED, PREPARING -> new GuestState.Preparing();
      // A pre-copy image is meant for the target only. The home will get a newer one.
      case STARTING, RUNNING, OFFERING, PAUSING, PARKED, STOPPING ->
          new GuestState.Running(
              guest.startedAtMillis(), guest.move() == null ? guest.image() : null);
      case PACKED, DRAINING -> new GuestState.Running(guest.startedAtMillis(), null);
      case FROZEN -> new GuestState.Running(guest.startedAtMillis(), null, true);
      case ASKING ->
          new GuestState.AsksToMove(
              guest.move().number(),
              guest.move().target(),
              guest.image(),
              guest.ends(),
              guest.move().reason(),
              guest.move().gainSeconds(),
              guest.move().pausedAtMillis());
      case LEFT ->
          new GuestState.Left(
              guest.image(),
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
