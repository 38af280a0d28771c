package dev.mosey.policy.host;

import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.Map;

/** Applies a home's orders to the guests on this host. */
final class OrdersHandler {
  private static final int SIGCONT = 18;

  private final HostTransition handling;
  private final GuestTable table;

  OrdersHandler(HostTransition handling) {
    this.handling = handling;
    this.table = handling.table;
  }

  void take(Orders orders) {
    HomeConnection contact = table.contact(orders.books().home());
    if (!orders.to().equals(table.self)) {
      // The orders are addressed to an earlier session. Report so that the home learns of the
      // restart.
      handling.reportSoon(orders.books().home());
      return;
    }
    if (!contact.mayObey(orders.books(), orders.seq())) {
      return;
    }
    BooksId before = contact.books();
    if (before != null && !orders.books().isKnownAs(before) && !isCleared(before.home())) {
      return;
    }
    if (contact.obey(orders.books(), orders.seq())) {
      handling.add(new HostEffect.RememberBooks(orders.books()));
    }
    long sentAt = contact.sentAt(orders.answers());
    for (Order order : orders.orders()) {
      obey(order, sentAt, orders.specs());
    }
  }

  /**
   * Forgets a home durably, because its replacement may appear only after this daemon has
   * restarted.
   */
  void forget(NodeName home) {
    HomeConnection contact = table.contacts().get(home);
    if (contact != null && contact.books() != null) {
      handling.add(new HostEffect.RememberBooks(contact.forget()));
      handling.reportSoon(home);
    }
  }

  /**
   * Removes the guests of job records that are permanently lost. The new records reuse job numbers
   * and would mistake these guests for their own. Returns false while any remain; the home then
   * repeats its orders.
   */
  private boolean isCleared(NodeName home) {
    for (Guest guest : table.of(home)) {
      if (!guest.phase().isOver()) {
        Reason why = InterruptionReasons.homeReplaced(home);
        handling.moveRefused(guest, why.text());
        handling.leave(guest, why);
      }
      drop(table.guest(guest.id(), guest.incarnation()));
    }
    return table.of(home).isEmpty();
  }

  private void obey(Order order, long sentAt, Map<Long, JobSpec> specs) {
    Guest guest = table.guest(order.id(), order.incarnation());
    switch (order) {
      case Order.Start start -> {
        Lease lease = Lease.granted(sentAt, start.leaseMillis());
        if (guest == null) {
          start(start, lease, specs.get(start.id().job()));
        } else {
          renew(guest, lease);
          now(start);
        }
      }
      case Order.Renew renew -> renew(guest, Lease.granted(sentAt, renew.leaseMillis()));
      case Order.Stop stop -> stop(stop, guest);
      case Order.Moved moved -> moved(guest);
      case Order.MoveAborted aborted -> aborted(guest, aborted);
      case Order.Drop drop -> drop(guest);
      case Order.PleaseMove nobodySaysIt -> {}
      case Order.Signal signal -> {
        // A workload cannot receive signals before it starts. The home repeats the order.
        boolean hears = guest != null && guest.bodyThere() && hears(guest.phase(), signal.signal());
        if (hears && table.isNewSignal(signal.request())) {
          handling.add(new HostEffect.SignalBody(guest.id(), guest.incarnation(), signal.signal()));
        }
      }
      case Order.Freeze freeze -> new GuestFreezing(handling).byHome(guest, freeze.frozen());
      case Order.Save save -> save(save, guest);
    }
  }

  private static boolean hears(Guest.Phase phase, int signal) {
    return switch (phase) {
      case RUNNING, OFFERING, PAUSING, PACKED, ASKING, PARKED, STOPPING, DRAINING -> true;
      case FROZEN -> signal != SIGCONT;
      case QUEUED, PREPARING, STARTING, ENDED, LEFT, REFUSED -> false;
    };
  }

  /** Pauses, checkpoints and resumes the guest, using the same path as for an expiring lease. */
  private void save(Order.Save save, Guest guest) {
    boolean can =
        guest != null && guest.phase() == Guest.Phase.RUNNING && guest.spec().move().saves();
    if (can && table.isNewSignal(save.request())) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.phase = Guest.Phase.PAUSING;
      draft.savedAtMillis = handling.now.bootMillis();
      table.put(draft.done());
      handling.add(new HostEffect.PauseBody(guest.id(), guest.incarnation()));
    }
  }

  /** Starts a prefetched guest without waiting for a slot, if the order says to run it now. */
  private void now(Order.Start start) {
    Guest guest = table.guest(start.id(), start.incarnation());
    if (start.now() && guest != null && guest.phase() == Guest.Phase.QUEUED) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.phase = Guest.Phase.PREPARING;
      handling.tryStart(handling.put(draft));
    }
  }

  private void start(Order.Start start, Lease lease, JobSpec spec) {
    Guest newest = table.newest(start.id());
    if (spec == null || newest != null && newest.incarnation() > start.incarnation()) {
      return;
    }
    GuestBuilder draft =
        new GuestBuilder(
            start.id(), start.incarnation(), spec, start.entry(), handling.now.epochMillis());
    draft.lease = lease;
    draft.lastMove = start.move();
    draft.startImage = start.image();
    IncomingMigration arrival = table.arrival(start.id());
    boolean expected = arrival != null && arrival.incarnation() < start.incarnation();
    if (expected) {
      table.remove(arrival);
    } else if (!table.admits(start.id().home())) {
      handling.refuse(draft, RefusalCode.BLOCKED, table.self.node() + " is not accepting guests");
      return;
    } else if (table.unable(spec) != null) {
      // The home used the capacity of an earlier session of this node.
      handling.refuse(draft, RefusalCode.FULL, table.unable(spec));
      return;
    } else if (!start.now() && (!table.hasRoom(spec) || !table.ahead.isEmpty())) {
      if (table.ahead.free(table.capacity, table.settings) < 1) {
        handling.refuse(
            draft, RefusalCode.FULL, table.self.node() + " no longer has free capacity");
        return;
      }
      draft.phase = Guest.Phase.QUEUED;
    }
    table.accept(start.id().home());
    endOlder(start);
    boolean brought =
        expected
            && arrival.image() != null
            && start.image() != null
            && arrival.image().blob().equals(start.image().blob());
    draft.imageReady =
        start.image() == null || brought || start.image().at().equals(table.self.node());
    if (brought) {
      draft.startImage = arrival.image();
    }
    Guest guest = handling.put(draft);
    if (guest.phase() == Guest.Phase.QUEUED) {
      table.ahead.add(guest);
    }
    if (!draft.imageReady) {
      handling.add(
          new HostEffect.FetchImage(
              guest.id(), guest.incarnation(), start.image(), start.image().at(), null));
    }
    handling.tryStart(guest);
  }

  /**
   * Kills older attempts of the task. The home starts a new attempt only once it considers them
   * dead.
   */
  private void endOlder(Order.Start start) {
    for (Guest older : java.util.List.copyOf(table.guests(start.id()))) {
      if (!older.phase().isOver() && older.phase() != Guest.Phase.DRAINING) {
        Reason why = InterruptionReasons.superseded(start.incarnation());
        handling.moveRefused(older, why.text());
        handling.leave(older, why);
      }
    }
  }

  private void renew(Guest guest, Lease lease) {
    if (guest == null || guest.phase().isOver()) {
      return;
    }
    Lease longer = guest.lease().orLonger(lease);
    if (!longer.equals(guest.lease())) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.lease = longer;
      guest = draft.done();
      table.put(guest);
      if (guest.bodyThere()) {
        handling.add(
            new HostEffect.SetLease(guest.id(), guest.incarnation(), longer.deadlineMillis()));
      }
    }
    if (guest.phase() == Guest.Phase.PARKED && !HostTimeouts.isEnding(guest, handling)) {
      handling.resume(guest);
    } else {
      handling.tryStart(guest);
    }
  }

  private void stop(Order.Stop stop, Guest guest) {
    if (guest == null) {
      GuestBuilder draft =
          new GuestBuilder(stop.id(), stop.incarnation(), null, null, handling.now.epochMillis());
      handling.refuse(draft, RefusalCode.STOPPED, stop.why());
      return;
    }
    switch (guest.phase()) {
      case QUEUED, PREPARING ->
          handling.refuse(GuestBuilder.of(guest), RefusalCode.STOPPED, stop.why());
      case STARTING, RUNNING, OFFERING, PAUSING, PACKED, ASKING, PARKED, FROZEN -> {
        handling.moveRefused(guest, stop.why());
        if (guest.bodyThere()) {
          GuestBuilder draft = GuestBuilder.of(guest);
          draft.phase = Guest.Phase.STOPPING;
          draft.move = null;
          handling.put(draft);
          handling.add(stopping(guest, stop));
        } else {
          handling.leave(guest, stop.reason());
        }
      }
      case STOPPING -> {
        if (stop.graceMillis() == 0) {
          handling.add(stopping(guest, stop));
        }
      }
      case DRAINING, ENDED, LEFT, REFUSED -> {
        // There is nothing new to report until the killed workload has exited.
        if (!guest.bodyThere()) {
          handling.reportSoon(stop.id().home());
        }
      }
    }
  }

  private static HostEffect stopping(Guest guest, Order.Stop stop) {
    return stop.graceMillis() == 0
        ? new HostEffect.KillBody(guest.id(), guest.incarnation(), stop.reason())
        : new HostEffect.StopBody(
            guest.id(), guest.incarnation(), stop.graceMillis(), stop.reason());
  }

  private void moved(Guest guest) {
    if (guest == null || guest.phase().isOver() || guest.phase() == Guest.Phase.DRAINING) {
      return;
    }
    NodeName target = guest.move() == null ? null : guest.move().node();
    if (guest.move() != null) {
      handling.moveOver(guest, guest.move(), null);
    }
    handling.leave(guest, InterruptionReasons.migrated(target));
  }

  private void aborted(Guest guest, Order.MoveAborted aborted) {
    if (guest != null
        && guest.phase() == Guest.Phase.ASKING
        && guest.move().number() <= aborted.move()) {
      handling.moveRefused(guest, aborted.why());
      if (guest.bodyThere() || guest.image() != null) {
        handling.resume(guest);
      } else {
        // The workload was killed for the aborted migration, so the task restarts, as it would have
        // on the target.
        handling.refuse(GuestBuilder.of(guest), RefusalCode.STOPPED, aborted.why());
      }
    }
  }

  private void drop(Guest guest) {
    if (guest != null && guest.phase().isOver() && !guest.bodyThere()) {
      table.remove(guest);
      handling.changed();
      if (guest.phase() != Guest.Phase.REFUSED) {
        handling.add(new HostEffect.SpoolDrop(guest.id(), guest.incarnation()));
      }
    }
  }
}
