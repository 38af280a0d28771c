package dev.mosey.sim.explore;

import dev.mosey.policy.home.BatchResult;
import dev.mosey.policy.home.HomeEffect;
import dev.mosey.policy.home.HomeLinks;
import dev.mosey.policy.home.HostLink;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskKey;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.IncomingMigration;
import dev.mosey.policy.lease.GrantedLeases.Grant;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * Hashes only those parts of a state that affect its future, so that states that differ only in
 * history are merged. Times are relative to now and clamped, attempt numbers are relative to the
 * task's current attempt, and sequence numbers of reports and orders are replaced by their rank.
 */
final class StateFingerprint {
  private final ExploredState world;
  private final int[] present;
  private final long[][] reports = new long[2][];
  private long hash = 0x9E3779B97F4A7C15L;

  private StateFingerprint(ExploredState world) {
    this.world = world;
    this.present = new int[world.profile.processes + 1];
  }

  static long of(ExploredState world) {
    return new StateFingerprint(world).run();
  }

  private long run() {
    for (Job job : world.home.books().jobs()) {
      TaskState element = job.element(0);
      present[(int) job.number()] =
          element != null ? element.incarnation() : job.isEnded() ? job.ending(0).incarnation() : 0;
    }
    reports[0] = reportNumbers(world.a);
    reports[1] = reportNumbers(world.b);
    add(world.profile.timeSteps - world.time);
    add(world.placingsLeft);
    add(world.movesLeft);
    add(world.homeCrashesLeft);
    add(world.hostCrashesLeft);
    add(world.repeatsLeft);
    add(world.cancelsLeft);
    add(world.endsLeft);
    add(world.failsLeft);
    add(world.rotsLeft);
    add(world.freezesLeft);
    add(world.stallsLeft);
    home();
    world.hosts().forEach(this::host);
    net();
    return hash;
  }

  private void add(long value) {
    hash = mix(hash ^ mix(value + 0x632BE59BD9B4E019L));
  }

  private void word(Enum<?> word) {
    add(word == null ? 0 : word.name().hashCode());
  }

  private static long mix(long value) {
    long z = (value ^ (value >>> 30)) * 0xBF58476D1CE4E5B9L;
    z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
    return z ^ (z >>> 31);
  }

  /** Returns the sorted sequence numbers of the host's reports that may still be compared. */
  private long[] reportNumbers(HostNode host) {
    HostLink link = world.home.machine.links().host(host.name);
    long[] numbers = new long[world.net.size() + 1];
    int count = 0;
    numbers[count++] = link == null ? 0 : link.reportSeq();
    for (InFlightMessage each : world.net) {
      numbers[count++] =
          each.message() instanceof Report report && each.from().equals(host.name)
              ? report.seq()
              : each.message() instanceof Orders orders && each.to().equals(host.name)
                  ? orders.answers()
                  : 0;
    }
    Arrays.sort(numbers);
    int distinct = 1;
    for (long number : numbers) {
      if (number != numbers[distinct - 1]) {
        numbers[distinct++] = number;
      }
    }
    return Arrays.copyOf(numbers, distinct);
  }

  private void reportNumber(HostNode host, long seq) {
    int index = host.name.equals(world.a.name) ? 0 : 1;
    add(Arrays.binarySearch(reports[index], seq));
    Long sent = host.guests.sends(world.home.name).get(seq);
    add(sent == null ? 1 : recent(sent - world.nowAt(host.name).bootMillis()));
  }

  /** Clamps an offset into the past to the range in which a lease can still matter. */
  private long recent(long difference) {
    return Math.max(difference, -(world.profile.leaseSteps + 1) * ExploredState.HOME_STEP);
  }

  private static long left(long deadline, long now) {
    return deadline == Long.MAX_VALUE ? -1 : Math.max(0, deadline - now);
  }

  private void home() {
    HomeLinks links = world.home.machine.links();
    long now = world.nowAt(world.home.name).bootMillis();
    for (Job job : world.home.books().jobs()) {
      job(job, links, now);
    }
    add(world.home.books().id().opening());
    add(recent(links.openedMillis() - now));
    world.home.images.forEach(this::imageName);
    unwritten();
    for (HostNode host : world.hosts()) {
      HostLink link = links.host(host.name);
      if (link == null) {
        add(0);
        continue;
      }
      add(link.host().session());
      add(link.continues());
      add(link.answersSince());
      reportNumber(host, link.reportSeq());
      add(link.isHeard() ? recent(link.receivedMillis() - now) : 1);
      for (ProcessId id : link.processes()) {
        link.guests(id).forEach(this::reported);
      }
    }
  }

  /** Hashes the pending write: its events, and the orders that will be sent once it completes. */
  private void unwritten() {
    add(world.home.isStalled() ? 1 : 0);
    BatchResult turn = world.home.unwritten();
    if (turn != null) {
      add(turn.events().toString().hashCode());
      for (HomeEffect effect : turn.effects()) {
        if (effect instanceof HomeEffect.SendOrders(var to, var orders)) {
          host(orders.to());
          reportNumber(world.host(to), orders.answers());
          orders.orders().forEach(this::order);
        }
      }
    }
  }

  private void job(Job job, HomeLinks links, long now) {
    add(job.number());
    word(job.isEnded() ? job.ending(0).outcome() : null);
    TaskState element = job.element(0);
    if (element == null) {
      return;
    }
    TaskKey task = new TaskKey(job.number(), 0);
    word(element.phase());
    host(element.host());
    image(element.image());
    image(element.checkpoint());
    image(element.earlier());
    add(element.checkpointOf() == 0 ? -1 : element.incarnation() - element.checkpointOf());
    add(element.move());
    add((element.cancelled() ? 1 : 0) + (element.lapsed() ? 2 : 0) + (element.again() ? 4 : 0));
    word(element.frozen());
    add(links.hasRun(task, element.incarnation()) ? 1 : 0);
    add(links.noImage(task).hashCode());
    add(Math.min(3, links.fetchFailures(task)));
    Grant grant = links.leases().of(task, element.incarnation());
    add(
        grant == null
            ? -7
            : grant.placedMillis() == Long.MIN_VALUE ? -8 : recent(grant.placedMillis() - now));
    add(
        grant == null
            ? -7
            : grant.untilMillis() == Long.MIN_VALUE ? -8 : left(grant.untilMillis(), now));
  }

  private void host(HostNode host) {
    long now = world.nowAt(host.name).bootMillis();
    add(host.id().session());
    add(host.guests.continues() + (host.guests.handsOver() ? 1_000_000 : 0));
    for (Guest guest : host.guests.all()) {
      guest(guest, host, now);
    }
    for (IncomingMigration arrival : host.guests.arrivals()) {
      incarnation(arrival.id(), arrival.incarnation());
      add(arrival.move());
      image(arrival.taking());
      image(arrival.image());
      add(arrival.taken() ? 1 : 0);
      add(left(arrival.until(), now));
    }
    add(host.machine);
    bodies(host.bodies, now);
    bodies(host.cutOff, now);
    for (Map.Entry<ProcessId, ? extends Map<Integer, Guest>> entry : host.spool.entrySet()) {
      for (Guest guest : entry.getValue().values()) {
        incarnation(guest.id(), guest.incarnation());
        word(guest.phase());
        image(guest.image());
      }
    }
    host.images.forEach(this::imageName);
    for (HostInput input : host.inbox) {
      if (input instanceof HostInput.BodyEnded ended) {
        incarnation(ended.id(), ended.incarnation());
        add(ended.exit().shellStatus());
      }
    }
    add(host.books.isEmpty() ? 0 : host.books.firstEntry().getValue().opening());
  }

  private void bodies(List<ModelWorkload> all, long now) {
    long sum = 0;
    for (ModelWorkload body : all) {
      StateFingerprint one = new StateFingerprint(world);
      one.present[(int) body.id().job()] = present[(int) body.id().job()];
      one.incarnation(body.id(), body.incarnation());
      one.add(left(body.deadline(), now));
      one.add((body.paused() ? 1 : 0) + (body.dying() ? 2 : 0));
      sum += one.hash;
    }
    add(sum);
  }

  private void guest(Guest guest, HostNode host, long now) {
    incarnation(guest.id(), guest.incarnation());
    word(guest.phase());
    add((guest.bodyThere() ? 1 : 0) + (guest.imageReady() ? 2 : 0));
    add(left(guest.lease().deadlineMillis(), now));
    image(guest.startImage());
    image(guest.image());
    add(guest.lastMove());
    Guest.Move move = guest.move();
    if (move != null) {
      add(move.number());
      add(move.node().hashCode());
      host(move.target());
      add(left(move.until(), now));
    }
    add(guest.exit() == null ? -1 : guest.exit().shellStatus());
    word(guest.refusal());
    word(guest.frozen());
    if (guest.phase() == Guest.Phase.PREPARING || guest.phase() == Guest.Phase.QUEUED) {
      long waited = world.nowAt(host.name).epochMillis() - guest.arrivedAtMillis();
      add(Math.min(waited, world.settings().reservationMillis() + 1));
    }
  }

  /**
   * Hashes the messages as an unordered set. Order affects only which message of a type is lost
   * first.
   */
  private void net() {
    long sum = 0;
    for (InFlightMessage each : world.net) {
      StateFingerprint one = new StateFingerprint(world);
      System.arraycopy(present, 0, one.present, 0, present.length);
      one.reports[0] = reports[0];
      one.reports[1] = reports[1];
      one.message(each);
      sum += one.hash;
    }
    add(sum);
  }

  private void message(InFlightMessage each) {
    add(each.from().hashCode());
    add(each.to().hashCode());
    switch (each.message()) {
      case Report report -> {
        add(1);
        add(report.host().session());
        add(report.continues());
        reportNumber(world.host(each.from()), report.seq());
        report.guests().forEach(this::reported);
      }
      case Orders orders -> {
        add(2);
        HostNode to = world.host(each.to());
        add(orders.to().session());
        add(orders.books().opening());
        reportNumber(to, orders.answers());
        orderNumber(orders, to);
        orders.orders().forEach(this::order);
      }
      case Object other -> {
        add(3);
        new MessageFingerprint(this::add, this::incarnation, this::image).add(other);
      }
    }
  }

  /**
   * Hashes the rank of the orders among those in flight, and whether the host would accept them.
   */
  private void orderNumber(Orders orders, HostNode to) {
    int place = 0;
    for (InFlightMessage each : world.net) {
      if (each.message() instanceof Orders other
          && each.to().equals(to.name)
          && other.books().opening() == orders.books().opening()
          && other.seq() < orders.seq()) {
        place++;
      }
    }
    add(place);
    boolean same =
        to.guests.obeyed().stream().anyMatch(books -> books.opening() == orders.books().opening());
    boolean later =
        to.guests.obeyed().stream().anyMatch(books -> books.opening() > orders.books().opening());
    boolean newer = !later && (!same || orders.seq() > to.guests.ordersSeq(world.home.name));
    add(newer ? 1 : 0);
  }

  private void order(Orders.Order order) {
    incarnation(order.id(), order.incarnation());
    switch (order) {
      case Orders.Order.Start start -> {
        add(1);
        image(start.image());
        add(start.move());
        add(start.leaseMillis());
      }
      case Orders.Order.Renew renew -> {
        add(2);
        add(renew.leaseMillis());
      }
      case Orders.Order.Stop stop -> {
        add(3);
        add(stop.graceMillis());
      }
      case Orders.Order.Moved moved -> add(4);
      case Orders.Order.MoveAborted aborted -> {
        add(5);
        add(aborted.move());
      }
      case Orders.Order.Drop drop -> add(6);
      case Orders.Order.PleaseMove please -> add(7);
      case Orders.Order.Signal signal -> add(8);
      case Orders.Order.Freeze freeze -> add(freeze.frozen() ? 9 : 10);
      case Orders.Order.Save save -> add(11);
    }
  }

  private void reported(Report.Guest guest) {
    incarnation(guest.id(), guest.incarnation());
    switch (guest.state()) {
      case Report.GuestState.Preparing() -> add(1);
      case Report.GuestState.Running running -> {
        add(running.frozen() ? 7 : 2);
        image(running.checkpoint());
      }
      case Report.GuestState.AsksToMove asks -> {
        add(3);
        add(asks.move());
        host(asks.target());
        image(asks.image());
      }
      case Report.GuestState.Left left -> {
        add(4);
        image(left.image());
        word(left.frozen());
      }
      case Report.GuestState.Refused refused -> {
        add(5);
        word(refused.code());
      }
      case Report.GuestState.Ended ended -> {
        add(6);
        add(ended.exit().shellStatus());
      }
    }
  }

  private void incarnation(ProcessId id, int incarnation) {
    add(id.job());
    add(present[(int) id.job()] - incarnation);
  }

  private void image(Image image) {
    if (image == null) {
      add(-3);
      return;
    }
    add(image.at().hashCode());
    imageName(image.blob().sha256());
  }

  private void imageName(String blob) {
    int job = ImageName.job(blob);
    add(job);
    add(present[job] - ImageName.incarnation(blob));
    add(ImageName.attempt(blob));
  }

  private void host(HostId host) {
    NodeName node = host == null ? null : host.node();
    add(node == null ? -5 : node.hashCode());
    add(host == null ? 0 : host.session());
  }
}
