package dev.mosey.policy.host;

import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.eligibility.Steps;
import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.ShortLease;
import java.util.Map;

/** Applies a home's orders to the guests on this host. */
final class OrdersHandler {
  private static final int SIGCONT = 18;

  private final HostTransition transition;
  private final GuestTable table;

  OrdersHandler(HostTransition transition) {
    this.transition = transition;
    this.table = transition.table;
  }

  void handle(Orders orders) {
    HomeConnection connection = table.connection(orders.books().home());
    if (!orders.to().equals(table.self)) {
      // The orders are addressed to an earlier session. Report so that the home learns of the
      // restart.
      transition.scheduleReport(orders.books().home());
      return;
    }
    if (!connection.canAcceptOrders(orders.books(), orders.seq())) {
      return;
    }
    BooksId previousId = connection.booksId();
    if (previousId != null
        && !orders.books().isKnownAs(previousId)
        && !purgeGuests(previousId.home())) {
      return;
    }
    if (connection.acceptOrders(orders.books(), orders.seq())) {
      transition.addEffect(new HostEffect.RememberBooks(orders.books()));
    }
    table.unreachableHomes.remove(orders.books().home());
    table.blocked.onOrders(orders.books().home(), transition);
    long sentAt = connection.sentAt(orders.answers());
    for (Order order : orders.orders()) {
      applyOrder(order, sentAt, orders.specs());
    }
  }

  /**
   * Forgets a home durably, because its replacement may appear only after this daemon has
   * restarted.
   */
  void forgetHome(NodeName home) {
    HomeConnection connection = table.connections().get(home);
    if (connection != null && connection.booksId() != null) {
      transition.addEffect(new HostEffect.RememberBooks(connection.forget()));
      transition.scheduleReport(home);
    }
  }

  /**
   * Removes the guests of job records that are permanently lost. The new records reuse job numbers
   * and would mistake these guests for their own. Returns false while any remain; the home then
   * repeats its orders.
   */
  private boolean purgeGuests(NodeName home) {
    for (Guest guest : table.guestsOf(home)) {
      if (!guest.phase().isTerminal()) {
        Reason reason = InterruptionReasons.homeReplaced(home);
        transition.abortMigration(guest, reason.text());
        transition.evict(guest, reason);
      }
      drop(table.guest(guest.id(), guest.incarnation()));
    }
    return table.guestsOf(home).isEmpty();
  }

  private void applyOrder(Order order, long sentAt, Map<Long, JobSpec> specs) {
    Guest guest = table.guest(order.id(), order.incarnation());
    switch (order) {
      case Order.Start start -> {
        Lease lease = Lease.granted(sentAt, start.leaseMillis());
        if (guest == null) {
          onStart(start, lease, specs.get(start.id().job()));
        } else {
          renewLease(guest, lease);
          startIfImmediate(start);
        }
      }
      case Order.Renew renew -> onRenew(renew, guest, sentAt);
      case Order.Stop stop -> onStop(stop, guest);
      case Order.Moved moved -> onMoved(guest, moved.needsImage());
      case Order.MoveAborted aborted -> onMoveAborted(guest, aborted);
      case Order.Drop drop -> drop(guest);
      case Order.PleaseMove ignored -> {}
      case Order.Signal signal -> onSignal(signal, guest);
      case Order.SignalSteps steps -> onSignal(steps.asSignal(), guest);
      case Order.Freeze freeze ->
          new GuestFreezing(transition).onFreezeOrder(guest, freeze.frozen());
      case Order.Save save -> onCheckpoint(save, guest);
      case Order.TimeLimit limit -> setTimeLimit(guest, limit.limitMillis());
    }
  }

  private void setTimeLimit(Guest guest, long limitMillis) {
    if (guest == null
        || guest.spec() == null
        || guest.phase().isTerminal()
        || guest.spec().timeLimitMillis() == limitMillis) {
      return;
    }
    transition.put(
        guest.toBuilder().spec(guest.spec().toBuilder().timeLimitMillis(limitMillis).build()));
    if (guest.bodyThere()) {
      transition.addEffect(
          new HostEffect.SetTimeLimit(guest.id(), guest.incarnation(), limitMillis));
    }
  }

  /** The home repeats the order, here or on the next host, until a report acknowledges it. */
  private void onSignal(Order.Signal signal, Guest guest) {
    if (guest == null
        || !guest.bodyThere()
        || !canReceiveSignal(guest.phase())
        || signal.request().equals(guest.lastSignal())) {
      return;
    }
    table.put(guest.toBuilder().lastSignal(signal.request()).build());
    if (!table.markRequestSeen(signal.request(), guest.id())) {
      return;
    }
    transition.scheduleReport(guest.id().home());
    if (guest.phase() != Guest.Phase.FROZEN || signal.signal() != SIGCONT) {
      SignalTarget target = signal.target() == null ? SignalTarget.ALL : signal.target();
      transition.addEffect(
          new HostEffect.SignalWorkload(
              guest.id(), guest.incarnation(), signal.signal(), target, signal.step()));
    }
  }

  private boolean canReceiveSignal(Guest.Phase phase) {
    return switch (phase) {
      case RUNNING, OFFERING, FROZEN, STOPPING, DRAINING -> true;
      case PAUSING, PACKED, ASKING, PARKED ->
          !table.rules.enforces(ProtocolRule.PAUSED_GUESTS_DEFER_SIGNALS);
      case QUEUED, BATCHED, PREPARING, STARTING, ENDED, LEFT, REFUSED -> false;
    };
  }

  /** Pauses, checkpoints and resumes the guest, using the same path as for an expiring lease. */
  private void onCheckpoint(Order.Save save, Guest guest) {
    boolean canCheckpoint =
        guest != null
            && (guest.phase() == Guest.Phase.RUNNING || guest.copiesMemory())
            && guest.spec().move().saves()
            && !transition.isSuspendedForHome(guest);
    if (!canCheckpoint || !table.markRequestSeen(save.request(), guest.id())) {
      return;
    }
    if (guest.phase().mayLeave()) {
      // A direct migration is about to end, and would leave no checkpoint.
      table.put(guest.toBuilder().move(guest.move().withImageNeeded()).build());
    } else {
      transition.abortMigration(guest, "the task is being checkpointed");
      table.put(
          guest.toBuilder()
              .move(null)
              .phase(Guest.Phase.PAUSING)
              .savedAtMillis(transition.now.bootMillis())
              .build());
      transition.addEffect(new HostEffect.PauseWorkload(guest.id(), guest.incarnation()));
    }
  }

  /** Starts a prefetched guest without waiting for a slot, if the order says to run it now. */
  private void startIfImmediate(Order.Start start) {
    Guest guest = table.guest(start.id(), start.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.QUEUED && ignoresLoad(start, guest.spec())) {
      transition.tryStart(transition.put(guest.toBuilder().phase(Guest.Phase.PREPARING)));
    }
  }

  private static boolean ignoresLoad(Order.Start start, JobSpec spec) {
    return start.now() && !spec.resources().exclusive() && spec.options().layout() == null;
  }

  private GuestBuilder arrivingGuest(Order.Start start, Lease lease, JobSpec spec) {
    return Guest.arriving(start.id(), start.incarnation(), transition.now.epochMillis())
        .spec(
            LiveDefault.onHost(
                spec.sizedFor(table.capacity.resources()),
                table.self.node(),
                table.capacity.resources(),
                table.capacity.devices().keySet(),
                start.image() != null))
        .entry(start.entry())
        .skipped(start.skipped())
        .lease(lease)
        .lastMove(start.move())
        .forced(ignoresLoad(start, spec))
        .startImage(start.image());
  }

  private void onStart(Order.Start start, Lease lease, JobSpec spec) {
    Guest latestAttempt = table.latestAttempt(start.id());
    if (spec == null
        || latestAttempt != null && latestAttempt.incarnation() > start.incarnation()) {
      return;
    }
    GuestBuilder builder = arrivingGuest(start, lease, spec);
    IncomingMigration incoming = table.incomingMigration(start.id());
    boolean isMigration = incoming != null && incoming.incarnation() < start.incarnation();
    if (isMigration) {
      table.remove(incoming);
      builder.cpuUsage(incoming.cpuUsage());
    } else if (!table.admits(start.id().home()) && !admitsStep(spec)) {
      transition.refuse(
          builder, RefusalCode.BLOCKED, table.self.node() + " is not accepting guests");
      return;
    } else if (table.unsuitableReason(spec) != null) {
      // The home used the capacity of an earlier session of this node.
      transition.refuse(builder, RefusalCode.FULL, table.unsuitableReason(spec));
      return;
    } else if (!ignoresLoad(start, spec)
        && !builder.spec().resources().consumable().fits(table.capacity.resources())) {
      // An update has enlarged the job since the scheduler chose this node.
      transition.refuse(builder, RefusalCode.FULL, table.self.node() + " is too small for the job");
      return;
    } else if (!ignoresLoad(start, spec)
        && (!table.hasCapacity(spec) || !table.prefetchQueue.isEmpty())) {
      // A multi-node task would hold its other nodes while it waits here.
      if (spec.options().layout() != null || !table.prefetchQueue.canAccept(table, spec)) {
        transition.refuse(
            builder, RefusalCode.FULL, table.self.node() + " no longer has free capacity");
        return;
      }
      builder.phase(Guest.Phase.QUEUED);
    }
    table.recordAccepted(start.id().home());
    killOlderAttempts(start);
    boolean hasTransferredImage =
        isMigration
            && incoming.image() != null
            && start.image() != null
            && incoming.image().blob().equals(start.image().blob());
    builder.imageReady(
        start.image() == null
            || hasTransferredImage
            || start.image().at().equals(table.self.node()));
    if (hasTransferredImage) {
      builder.startImage(incoming.image());
    }
    // Batches are formed from the queue, once all these orders have been applied.
    if (!isMigration
        && !table.failures.isActive()
        && new Batches(transition).sizeLimit(builder.build()) > 0) {
      builder.phase(Guest.Phase.QUEUED);
    }
    Guest guest = transition.put(builder);
    if (guest.phase() == Guest.Phase.QUEUED) {
      table.prefetchQueue.add(guest);
    }
    if (!builder.imageReady()) {
      transition.addEffect(
          new HostEffect.FetchImage(
              guest.id(),
              guest.incarnation(),
              start.image(),
              start.image().at(),
              /* inline= */ null));
    }
    transition.tryStart(guest);
  }

  /** A closed node still runs its tasks, and therefore also their steps. */
  private boolean admitsStep(JobSpec spec) {
    return Steps.isStep(spec) && !table.isHandingOver;
  }

  /**
   * Kills older attempts of the task. The home starts a new attempt only once it considers them
   * dead.
   */
  private void killOlderAttempts(Order.Start start) {
    for (Guest olderAttempt : java.util.List.copyOf(table.guests(start.id()))) {
      if (!olderAttempt.phase().isTerminal() && olderAttempt.phase() != Guest.Phase.DRAINING) {
        Reason reason = InterruptionReasons.superseded(start.incarnation());
        transition.abortMigration(olderAttempt, reason.text());
        transition.evict(olderAttempt, reason);
      }
    }
  }

  private void onRenew(Order.Renew renew, Guest guest, long sentAt) {
    if (guest != null && !(renew.unlessExpired() && transition.isSuspendedForHome(guest))) {
      ShortLease shortened = renew.shortLease();
      if (shortened != null && sentAt < 0) {
        return;
      }
      long deadlineMillis =
          Lease.granted(sentAt, shortened == null ? renew.leaseMillis() : shortened.millis())
              .deadlineMillis();
      Lease lease = new Lease(deadlineMillis, renew.witnesses(), shortened, /* confirmed= */ false);
      renewLease(guest, lease);
      if (shortened != null
          && guest.phase() == Guest.Phase.RUNNING
          && !guest.lease().max(lease).confirmed()) {
        transition.addEffect(
            new HostEffect.ConfirmLease(guest.id(), guest.incarnation(), shortened.id()));
      }
    }
  }

  void renewLease(Guest guest, Lease lease) {
    if (guest.phase().isTerminal()) {
      return;
    }
    Lease extendedLease = guest.lease().max(lease);
    if (!extendedLease.equals(guest.lease())) {
      guest = guest.toBuilder().lease(extendedLease).build();
      table.put(guest);
      if (guest.bodyThere()) {
        transition.addEffect(
            new HostEffect.SetLease(
                guest.id(), guest.incarnation(), extendedLease.deadlineMillis()));
      }
    }
    if (guest.phase() == Guest.Phase.PARKED && !HostTimeouts.isLeaseExpiring(guest, transition)) {
      transition.resume(guest);
    } else {
      transition.tryStart(guest);
    }
  }

  private void onStop(Order.Stop stop, Guest guest) {
    if (guest == null) {
      GuestBuilder builder =
          Guest.arriving(stop.id(), stop.incarnation(), transition.now.epochMillis());
      transition.refuse(builder, RefusalCode.STOPPED, stop.why());
      return;
    }
    switch (guest.phase()) {
      case QUEUED, PREPARING ->
          transition.refuse(guest.toBuilder(), RefusalCode.STOPPED, stop.why());
      case BATCHED, STARTING, RUNNING, OFFERING, PAUSING, PACKED, ASKING, PARKED, FROZEN -> {
        transition.abortMigration(guest, stop.why());
        if (guest.bodyThere() && !transition.isSuspendedForHome(guest)) {
          // An attempt that has been superseded gets no grace period.
          if (stop.graceMillis() > 0) {
            transition.resumeForTermination(guest);
          }
          transition.put(guest.toBuilder().phase(Guest.Phase.STOPPING).move(null));
          transition.addEffect(stopEffect(guest, stop));
        } else {
          transition.evict(guest, stop.reason());
        }
      }
      case STOPPING -> {
        if (stop.graceMillis() == 0) {
          transition.addEffect(stopEffect(guest, stop));
        }
      }
      case DRAINING, ENDED, LEFT, REFUSED -> {
        // There is nothing new to report until the killed workload has exited.
        if (!guest.bodyThere()) {
          transition.scheduleReport(stop.id().home());
        }
      }
    }
  }

  private static HostEffect stopEffect(Guest guest, Order.Stop stop) {
    return stop.graceMillis() == 0
        ? new HostEffect.KillWorkload(guest.id(), guest.incarnation(), stop.reason())
        : new HostEffect.StopWorkload(
            guest.id(), guest.incarnation(), stop.graceMillis(), stop.reason());
  }

  private void onMoved(Guest guest, boolean needsImage) {
    if (guest == null || guest.phase().isTerminal() || guest.phase() == Guest.Phase.DRAINING) {
      return;
    }
    NodeName target = guest.move() == null ? null : guest.move().node();
    if (guest.move() != null) {
      transition.reportMigrationResult(guest, guest.move(), /* failure= */ null);
    }
    if (needsImage || (guest.move() != null && guest.move().needsImage())) {
      new DirectMigrations(transition).evictWithImage(guest, InterruptionReasons.migrated(target));
    } else {
      transition.evict(guest, InterruptionReasons.migrated(target));
    }
  }

  private void onMoveAborted(Guest guest, Order.MoveAborted aborted) {
    if (guest != null
        && guest.phase() == Guest.Phase.ASKING
        && guest.move().number() <= aborted.move()) {
      transition.abortMigration(guest, aborted.why());
      if (guest.bodyThere() || guest.image() != null) {
        transition.resume(guest);
      } else {
        // The workload was killed for the aborted migration, so the task restarts, as it would have
        // on the target.
        transition.refuse(guest.toBuilder(), RefusalCode.STOPPED, aborted.why());
      }
    }
  }

  private void drop(Guest guest) {
    if (guest != null && guest.phase().isTerminal() && !guest.bodyThere()) {
      table.remove(guest);
      transition.markChanged();
      if (table.connection(guest.id().home()).hasOmittedGuests()) {
        transition.scheduleReport(guest.id().home());
      }
      if (guest.phase() != Guest.Phase.REFUSED) {
        transition.addEffect(new HostEffect.SpoolDrop(guest.id(), guest.incarnation()));
      }
    }
  }
}
