package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.GrantedLeases;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Builds the orders for a host from the job records and the host's latest report. Orders are
 * level-triggered, so the next message makes up for a lost one. Every lease is recorded before it
 * is sent.
 */
final class OrdersWriter {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  OrdersWriter(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /**
   * Builds the reply to a node's report, covering all tasks that the node reported or was assigned.
   */
  List<HomeEffect> answer(NodeName node) {
    HostLink link = links.host(node);
    Set<ProcessId> all = new LinkedHashSet<>(link.processes());
    for (TaskKey task : books.placedAt(node)) {
      all.add(books.processOf(task));
    }
    return write(link, all);
  }

  /** Builds unsolicited orders for tasks whose records have just changed. */
  List<HomeEffect> push(HostId host, Collection<ProcessId> processes) {
    return write(links.link(host), processes);
  }

  /**
   * Builds only the lease renewals for a report that has not been processed yet. Includes finished
   * tasks, so that they are not declared lost in the meantime.
   */
  List<HomeEffect> renew(Report report) {
    List<Order> orders = new ArrayList<>();
    for (Report.Guest guest : report.guests()) {
      TaskKey task = books.taskOf(guest.id());
      TaskState element = task == null ? null : books.elementOf(task);
      if (element == null || element.host() == null || !isWith(element, guest, report)) {
        continue;
      }
      long lease = links.leaseOf(books, task);
      if (lease > 0 && mayRun(element, guest) && isDue(task, element, lease, now.bootMillis())) {
        orders.add(new Order.Renew(guest.id(), guest.incarnation(), lease));
        grant(task, element, lease, now.bootMillis());
      }
    }
    return send(report.host(), report.seq(), orders, Map.of());
  }

  /**
   * False for a cancelled task that has not started, because a lease would start it. A running task
   * needs its lease for the grace period.
   */
  private static boolean mayRun(TaskState element, Report.Guest guest) {
    return !element.cancelled() || !(guest.state() instanceof GuestState.Preparing);
  }

  private boolean isWith(TaskState element, Report.Guest guest, Report report) {
    if (!links.rules().renewsAsDecided()) {
      return true;
    }
    HostId host = report.host();
    long since = report.continues() == 0 ? host.session() : report.continues();
    return element.isPlaced()
        && element.incarnation() == guest.incarnation()
        && element.host().node().equals(host.node())
        && element.host().session() >= since
        && element.host().session() <= host.session();
  }

  private List<HomeEffect> write(HostLink link, Collection<ProcessId> processes) {
    List<Order> orders = new ArrayList<>();
    for (ProcessId id : processes) {
      orders.addAll(about(link, id));
    }
    Map<Long, JobSpec> specs = new HashMap<>();
    List<Order> together = new ArrayList<>(orders.size());
    List<HomeEffect> apart = new ArrayList<>();
    for (Order order : orders) {
      long job = order.id().job();
      JobSpec spec = order instanceof Order.Start ? books.job(job).spec() : null;
      JobSpec own = spec == null ? null : ofTask(spec, order.id());
      if (!Objects.equals(own, spec)) {
        apart.addAll(send(link.host(), link.reportSeq(), List.of(order), Map.of(job, own)));
        continue;
      }
      if (spec != null) {
        specs.put(job, spec);
      }
      together.add(order);
    }
    List<HomeEffect> effects =
        new ArrayList<>(send(link.host(), link.reportSeq(), together, specs));
    effects.addAll(apart);
    return effects;
  }

  private JobSpec ofTask(JobSpec spec, ProcessId id) {
    return spec.retryMemory() == null
        ? spec
        : MemoryRequests.after(spec, books.elementOf(books.taskOf(id)).failures());
  }

  /**
   * Wraps the orders in one unnumbered message. The sender splits the message into pages and
   * numbers them.
   */
  private List<HomeEffect> send(
      HostId host, long answers, List<Order> orders, Map<Long, JobSpec> specs) {
    return orders.isEmpty()
        ? List.of()
        : List.of(
            new HomeEffect.SendOrders(
                host.node(), new Orders(books.id(), 0, host, answers, orders, specs)));
  }

  private List<Order> about(HostLink link, ProcessId id) {
    List<Order> orders = new ArrayList<>();
    TaskKey task = books.taskOf(id);
    TaskState element = task == null ? null : books.elementOf(task);
    boolean reported = false;
    for (Report.Guest guest : link.guests(id)) {
      boolean present = element != null && isPresent(element, guest, link);
      reported |= present;
      if (present) {
        present(task, element, guest, link, orders);
      } else {
        past(task, element, guest, orders);
      }
    }
    boolean here = element != null && element.isPlaced() && link.holds(element.host());
    // Do not start a task assigned to an earlier session: it either is on the host or never will
    // be. A task whose placement is known only from a backup may have migrated since.
    boolean mine =
        here
            && element.host().equals(link.host())
            && !books.fromBackup().has(task.job(), element.incarnation());
    if (mine && !reported) {
      if (element.cancelled()) {
        orders.add(stop(task, element, id));
      } else if (!links.isNotTaken(books, task, now)) {
        orders.add(start(task, element, id, link));
      }
    }
    if (here) {
      for (HomeLinks.Wish wish : links.wishes(id, now)) {
        if (wish.order().incarnation() == element.incarnation()) {
          orders.add(wish.order());
        }
      }
    }
    return orders;
  }

  private static boolean isPresent(TaskState element, Report.Guest guest, HostLink link) {
    return element.isPlaced()
        && link.holds(element.host())
        && element.incarnation() == guest.incarnation();
  }

  private void present(
      TaskKey task, TaskState element, Report.Guest guest, HostLink link, List<Order> orders) {
    boolean runs =
        switch (guest.state()) {
          case GuestState.Preparing() -> false;
          case GuestState.Running running -> true;
          case GuestState.AsksToMove asks -> {
            if (asks.move() <= element.move()) {
              orders.add(
                  new Order.MoveAborted(
                      guest.id(), guest.incarnation(), asks.move(), element.why()));
            }
            yield true;
          }
          // These states are reconciled before orders are built, so the attempt is normally no
          // longer current.
          case GuestState.Left left -> true;
          case GuestState.Refused refused -> true;
          case GuestState.Ended ended -> true;
        };
    if (element.cancelled()) {
      orders.add(stop(task, element, guest.id()));
    }
    if (!mayRun(element, guest)) {
      return;
    }
    freeze(element, guest, orders);
    if (!runs && books.job(task.job()).runsNow()) {
      // The task may have been queued on the host before its job was told to run now.
      orders.add(start(task, element, guest.id(), link));
      return;
    }
    long lease = links.leaseOf(books, task);
    if (!runs || isDue(task, element, lease, link.receivedMillis())) {
      orders.add(new Order.Renew(guest.id(), guest.incarnation(), lease));
      grant(task, element, lease, link.receivedMillis());
    }
  }

  private static void freeze(TaskState element, Report.Guest guest, List<Order> orders) {
    boolean wished = FreezeOrders.isWished(element);
    // A suspension for the machine's owner is independent of the home's freeze requests.
    boolean agrees =
        guest.state() instanceof GuestState.Running is
            && (is.frozen() && is.by() == null) == wished;
    boolean asks = guest.state() instanceof GuestState.AsksToMove;
    if (!agrees && !asks && !element.cancelled() && (wished || runs(guest))) {
      orders.add(new Order.Freeze(guest.id(), guest.incarnation(), wished));
    }
  }

  private static boolean runs(Report.Guest guest) {
    return guest.state() instanceof GuestState.Running;
  }

  /** Adds the orders for an obsolete attempt, or for a finished or unknown task. */
  private void past(TaskKey task, TaskState element, Report.Guest guest, List<Order> orders) {
    ProcessId id = guest.id();
    int incarnation = guest.incarnation();
    switch (guest.state()) {
      case GuestState.AsksToMove asks -> orders.add(new Order.Moved(id, incarnation, asks.move()));
      case GuestState.Preparing() ->
          orders.add(Order.Stop.of(id, incarnation, 0, InterruptionReasons.NOT_ASSIGNED));
      case GuestState.Running running ->
          orders.add(Order.Stop.of(id, incarnation, 0, InterruptionReasons.NOT_ASSIGNED));
      case GuestState.Refused refused -> orders.add(new Order.Drop(id, incarnation));
      case GuestState.Ended ended -> orders.add(new Order.Drop(id, incarnation));
      case GuestState.Left left -> {
        if (!isNeeded(task, element, guest, left.image())) {
          orders.add(new Order.Drop(id, incarnation));
        }
      }
    }
  }

  /**
   * True if the host must keep the image, because neither it nor a newer one has reached the home
   * yet.
   */
  private boolean isNeeded(TaskKey task, TaskState element, Report.Guest guest, Image image) {
    if (image == null
        || element == null
        || element.phase() == TaskState.Phase.ENDED
        || element.cancelled()
        || element.incarnation() < guest.incarnation()) {
      return false;
    }
    boolean goesOnFromIt = element.image() != null && element.image().blob().equals(image.blob());
    if (!goesOnFromIt || !HomeCommands.needs(element, guest.incarnation(), image)) {
      return false;
    }
    HomeLinks.Fetch fetch = links.fetch(task);
    boolean givenUp = fetch != null && fetch.failures() >= books.limits().fetchAttempts();
    return !givenUp || !links.hasRun(task, element.incarnation());
  }

  private Order stop(TaskKey task, TaskState element, ProcessId id) {
    long grace = books.job(task.job()).spec().graceMillis();
    return Order.Stop.of(id, element.incarnation(), grace, ExitReasons.CANCELLED);
  }

  private Order start(TaskKey task, TaskState element, ProcessId id, HostLink link) {
    long lease = links.leaseOf(books, task);
    if (link.isHeard()) {
      grant(task, element, lease, link.receivedMillis());
    }
    return new Order.Start(
        id,
        element.incarnation(),
        element.image(),
        element.move(),
        lease,
        null,
        books.job(task.job()).runsNow());
  }

  private boolean isDue(TaskKey task, TaskState element, long lease, long receivedMillis) {
    GrantedLeases.Grant last = links.leases().of(task, element.incarnation());
    if (last == null || last.untilMillis() == Long.MIN_VALUE) {
      return true;
    }
    long until = receivedMillis + links.leaseRules().homeWaits(lease);
    return until - last.untilMillis() >= Math.min(books.limits().renewMillis(), lease / 8);
  }

  private void grant(TaskKey task, TaskState element, long lease, long receivedMillis) {
    if (lease > 0) {
      links.leases().grant(task, element.incarnation(), lease, receivedMillis, links.leaseRules());
    }
  }
}
