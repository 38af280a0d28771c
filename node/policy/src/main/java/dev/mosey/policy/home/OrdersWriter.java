package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.MemoryRequests;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.GrantedLeases;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.lease.ShortLeases;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Witnesses;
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
  /** SIGCONT and SIGSTOP. */
  private static final Set<Integer> JOB_CONTROL_SIGNALS = Set.of(18, 19);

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
  List<HomeEffect> replyTo(NodeName node) {
    HostLink link = links.host(node);
    Set<ProcessId> processIds = new LinkedHashSet<>(link.processes());
    List<HomeEffect> effects = new ArrayList<>();
    PartialImages partialImages = new PartialImages(books, links, now);
    for (TaskKey task : books.placedAt(node)) {
      ProcessId id = books.processOf(task);
      processIds.add(id);
      partialImages
          .waitingSource(task, node)
          .ifPresent(source -> effects.addAll(push(source, List.of(id))));
    }
    effects.addAll(buildOrders(link, processIds));
    return effects;
  }

  /** Builds unsolicited orders for tasks whose records have just changed. */
  List<HomeEffect> push(HostId host, Collection<ProcessId> processes) {
    return buildOrders(links.link(host), processes);
  }

  /**
   * Builds only the lease renewals for a report that has not been processed yet. Includes finished
   * tasks, so that they are not declared lost in the meantime.
   */
  List<HomeEffect> renew(Report report) {
    List<Order> orders = new ArrayList<>();
    for (Report.Guest guest : report.guests()) {
      TaskKey task = books.taskOf(guest.id(), report.host().node());
      TaskState taskState = task == null ? null : books.taskState(task);
      if (taskState == null
          || taskState.host() == null
          || !isPlacedOnReporter(taskState, guest, report)) {
        continue;
      }
      long leaseMillis = links.leaseMillis(books, task);
      if (leaseMillis > 0
          && mayRun(task, taskState, guest)
          && isRenewalDue(task, taskState, leaseMillis, now.bootMillis())) {
        orders.add(grantRenewal(task, guest, leaseMillis, now.bootMillis()));
      }
    }
    return toEffects(report.host(), report.seq(), orders, Map.of());
  }

  /**
   * False for a task that has not started and must not, because a lease would start it. A running
   * task needs its lease for the grace period.
   */
  private boolean mayRun(TaskKey task, TaskState taskState, Report.Guest guest) {
    return !(guest.state() instanceof GuestState.Preparing)
        || (mayStart(task, taskState) && !MultiNodeAttempts.awaitsOtherNodes(books, links, task));
  }

  /** A live command that is cancelled just after its migration must resume to handle SIGTERM. */
  private boolean mayStart(TaskKey task, TaskState taskState) {
    JobSpec spec = books.job(task.job()).spec();
    return !taskState.mustStop()
        || (taskState.arrivedByMigration()
            && spec.movesAsItIs()
            && spec.graceMillis() > 0
            && links.rules().enforces(ProtocolRule.TARGET_STARTS_BEFORE_STOP));
  }

  private boolean isPlacedOnReporter(TaskState taskState, Report.Guest guest, Report report) {
    if (!links.rules().validatesRenewals()) {
      return true;
    }
    HostId host = report.host();
    long oldestSession = report.continues() == 0 ? host.session() : report.continues();
    return taskState.holdsHost()
        && taskState.incarnation() == guest.incarnation()
        && taskState.host().node().equals(host.node())
        && taskState.host().session() >= oldestSession
        && taskState.host().session() <= host.session();
  }

  private List<HomeEffect> buildOrders(HostLink link, Collection<ProcessId> processes) {
    List<Order> orders = new ArrayList<>();
    for (ProcessId id : processes) {
      orders.addAll(ordersForTask(link, id));
    }
    Map<Long, JobSpec> specs = new HashMap<>();
    List<Order> batchedOrders = new ArrayList<>(orders.size());
    List<HomeEffect> separateMessages = new ArrayList<>();
    for (Order order : orders) {
      long job = order.id().job();
      JobSpec spec = order instanceof Order.Start ? books.job(job).spec() : null;
      JobSpec taskSpec =
          spec == null ? null : specForTask(books.taskOf(order.id(), link.host().node()));
      if (!Objects.equals(taskSpec, spec)) {
        separateMessages.addAll(
            toEffects(
                link.host(),
                link.reportSeq(),
                List.of(order),
                Map.of(job, withSubmitTime(job, taskSpec))));
        continue;
      }
      if (spec != null) {
        specs.computeIfAbsent(job, _ -> withSubmitTime(job, spec));
      }
      batchedOrders.add(order);
    }
    List<HomeEffect> effects =
        new ArrayList<>(toEffects(link.host(), link.reportSeq(), batchedOrders, specs));
    effects.addAll(separateMessages);
    return effects;
  }

  /** Hosts show the submit time while the home is unreachable. */
  private JobSpec withSubmitTime(long job, JobSpec spec) {
    return spec.toBuilder().submittedAtMillis(books.job(job).submittedAt()).build();
  }

  private JobSpec specForTask(TaskKey task) {
    TaskState taskState = books.taskState(task);
    JobSpec spec =
        MemoryRequests.afterFailures(
            books.job(task.job()).specOf(task.position()), taskState.failures());
    return taskState.group() == null
        ? postponeCheckpoints(spec, taskState)
        : MultiNodeAttempts.specFor(spec, taskState.group(), task.share());
  }

  /**
   * Lengthens the checkpoint interval for each attempt that exited instead of checkpointing. The
   * program may have been in its last step, which the same timing would interrupt again. That step
   * ended within one interval and grace period of a checkpoint, and the home may have only the
   * checkpoint before that one.
   */
  private static JobSpec postponeCheckpoints(JobSpec spec, TaskState taskState) {
    if (spec.move() != MoveMode.CHECKPOINT || spec.checkpointMillis() <= 0) {
      return spec;
    }
    long exits =
        taskState.attempts().stream().filter(attempt -> attempt.cause() == Cause.NOT_SAVED).count();
    return exits == 0
        ? spec
        : spec.toBuilder()
            .checkpointMillis((spec.checkpointMillis() + spec.graceMillis()) << exits)
            .build();
  }

  /**
   * Wraps the orders in one unnumbered message. The sender splits the message into pages and
   * numbers them.
   */
  private List<HomeEffect> toEffects(
      HostId host, long reportSeq, List<Order> orders, Map<Long, JobSpec> specs) {
    return orders.isEmpty()
        ? List.of()
        : List.of(
            new HomeEffect.SendOrders(
                host.node(), new Orders(books.id(), 0, host, reportSeq, orders, specs)));
  }

  private List<Order> ordersForTask(HostLink link, ProcessId id) {
    List<Order> orders = new ArrayList<>();
    TaskKey task = books.taskOf(id, link.host().node());
    TaskState taskState = task == null ? null : books.taskState(task);
    boolean isReported = false;
    for (Report.Guest guest : link.guests(id)) {
      boolean isCurrent = taskState != null && isCurrentAttempt(taskState, guest, link);
      isReported |= isCurrent;
      if (isCurrent) {
        addCurrentAttemptOrders(task, taskState, guest, link, orders);
      } else {
        addObsoleteAttemptOrders(task, taskState, guest, orders);
      }
    }
    boolean isAssigned =
        taskState != null && taskState.holdsHost() && link.coversSession(taskState.host());
    // Do not start a task assigned to an earlier session: it either is on the host or never will
    // be. A task whose placement is known only from a backup may have migrated since.
    boolean isAssignedToSession =
        isAssigned
            && taskState.host().equals(link.host())
            && !books.backupRecovery().contains(task.job(), taskState.incarnation());
    if (isAssignedToSession && !isReported) {
      if (!mayStart(task, taskState)) {
        orders.add(stopOrder(task, taskState, id));
      } else if (!links.isUnacknowledged(books, task, now)) {
        orders.add(startOrder(task, taskState, id, link));
      }
    }
    if (isAssigned) {
      for (Order order :
          links.pendingOrders().dueOrders(task, taskState.incarnation(), now.bootMillis())) {
        if (task.share() == 0 || concernsSteps(order)) {
          orders.add(order);
        }
      }
    }
    return orders;
  }

  /** Other signals go only to the first node, where srun passes them on. */
  private static boolean concernsSteps(Order order) {
    return order instanceof Order.SignalSteps
        || (order instanceof Order.Signal signal
            && signal.target() == null
            && JOB_CONTROL_SIGNALS.contains(signal.signal()));
  }

  private static boolean isCurrentAttempt(TaskState taskState, Report.Guest guest, HostLink link) {
    return taskState.holdsHost()
        && link.coversSession(taskState.host())
        && taskState.incarnation() == guest.incarnation();
  }

  private void addCurrentAttemptOrders(
      TaskKey task, TaskState taskState, Report.Guest guest, HostLink link, List<Order> orders) {
    boolean hasStarted =
        switch (guest.state()) {
          case GuestState.Preparing() -> false;
          case GuestState.Running running -> true;
          case GuestState.AsksToMove moveRequest -> {
            if (moveRequest.move() <= taskState.move()) {
              orders.add(
                  new Order.MoveAborted(
                      guest.id(), guest.incarnation(), moveRequest.move(), taskState.why()));
            }
            yield true;
          }
          // These states are reconciled before orders are built, so the attempt is normally no
          // longer current.
          case GuestState.Left left -> true;
          case GuestState.Refused refused -> true;
          case GuestState.Ended ended -> true;
        };
    if (taskState.mustStop() && !isStopDeferred(task, taskState, guest)) {
      orders.add(stopOrder(task, taskState, guest.id()));
    }
    if (!mayRun(task, taskState, guest)) {
      return;
    }
    addFreezeOrder(taskState, guest, orders);
    Job job = books.job(task.job());
    if (job.wasUpdatedSincePlacement(task.position())) {
      orders.add(
          new Order.TimeLimit(
              guest.id(), guest.incarnation(), job.specOf(task.position()).timeLimitMillis()));
    }
    if (!hasStarted && job.runsNow()) {
      // The task may have been prefetched before its job was promoted to an immediate start.
      orders.add(startOrder(task, taskState, guest.id(), link));
      return;
    }
    long leaseMillis = links.leaseMillis(books, task);
    boolean lacksWitnesses = taskState.witnesses() != null && !links.mayBeExtended(task, taskState);
    boolean awaitsShortLease = leaseMillis > 0 && updateShortLease(task, taskState, guest);
    if (!hasStarted
        || lacksWitnesses
        || awaitsShortLease
        || isRenewalDue(task, taskState, leaseMillis, link.receivedMillis())) {
      orders.add(grantRenewal(task, guest, leaseMillis, link.receivedMillis()));
    }
  }

  /**
   * Records and returns a renewal. Start orders name no witnesses, so a placement that the host
   * never acknowledges simply expires.
   */
  private Order grantRenewal(
      TaskKey task, Report.Guest guest, long leaseMillis, long receivedMillis) {
    TaskState taskState = books.taskState(task);
    recordGrant(task, taskState, leaseMillis, receivedMillis);
    Witnesses witnesses = leaseMillis > 0 ? taskState.witnesses() : null;
    if (witnesses != null) {
      links.leases().permitExtension(task);
    }
    Job job = books.job(task.job());
    boolean mayBeSuperseded =
        job.spec().survivesLeaseExpiry()
            && books.backupRecovery().contains(task.job(), guest.incarnation())
            && links.awaitsBackupRecovery(books, job, now);
    return new Order.Renew(
        guest.id(),
        guest.incarnation(),
        leaseMillis,
        witnesses,
        mayBeSuperseded,
        links.shortLeases().requested(task));
  }

  /**
   * Shortens the lease while recovering from the checkpoint would cost less than waiting for the
   * host. {@link #renew} must not do this, because its orders overtake those of a pending write.
   *
   * @return true if the host has yet to confirm the shorter lease
   */
  private boolean updateShortLease(TaskKey task, TaskState taskState, Report.Guest guest) {
    JobSpec spec = books.job(task.job()).spec();
    Image checkpoint = taskState.checkpoint();
    ShortLeases<TaskKey> shortLeases = links.shortLeases();
    boolean hasRecentCheckpoint =
        checkpoint != null
            && checkpoint.equals(taskState.resumeFrom())
            && now.epochMillis() - checkpoint.takenAtMillis() < spec.leaseMillis();
    if (!hasRecentCheckpoint
        || spec.options().checkpointLeaseMillis() == 0
        || books.backupRecovery().contains(task.job(), taskState.incarnation())) {
      shortLeases.withdraw(task);
      return false;
    }
    shortLeases.request(task, spec.options().checkpointLeaseMillis(), books.id().opening());
    shortLeases.confirm(
        task,
        links.rules().enforces(ProtocolRule.HOST_CONFIRMS_SHORT_LEASE)
            ? guest.shortLease()
            : shortLeases.requested(task).id());
    return !shortLeases.isConfirmed(task);
  }

  private boolean isStopDeferred(TaskKey task, TaskState taskState, Report.Guest guest) {
    if (guest.state() instanceof GuestState.Preparing) {
      return mayStart(task, taskState);
    }
    return (isRunning(guest) || guest.state() instanceof GuestState.AsksToMove)
        && links.pendingOrders().defersStop(task, now.bootMillis());
  }

  private static void addFreezeOrder(TaskState taskState, Report.Guest guest, List<Order> orders) {
    boolean isFreezeRequested = taskState.hasFreezeRequest();
    // A suspension for the machine's owner is independent of the home's freeze requests.
    boolean isInDesiredState =
        guest.state() instanceof GuestState.Running running
            && (running.frozen() && running.by() == null) == isFreezeRequested;
    boolean isMigrating = guest.state() instanceof GuestState.AsksToMove;
    if (!isInDesiredState
        && !isMigrating
        && !taskState.mustStop()
        && (isFreezeRequested || isRunning(guest))) {
      orders.add(new Order.Freeze(guest.id(), guest.incarnation(), isFreezeRequested));
    }
  }

  private static boolean isRunning(Report.Guest guest) {
    return guest.state() instanceof GuestState.Running;
  }

  /** Adds the orders for an obsolete attempt, or for a finished or unknown task. */
  private void addObsoleteAttemptOrders(
      TaskKey task, TaskState taskState, Report.Guest guest, List<Order> orders) {
    ProcessId id = guest.id();
    int incarnation = guest.incarnation();
    switch (guest.state()) {
      case GuestState.AsksToMove moveRequest ->
          new PartialImages(books, links, now)
              .orderForSource(task, taskState, guest, moveRequest)
              .ifPresent(orders::add);
      case GuestState.Preparing() ->
          orders.add(Order.Stop.of(id, incarnation, 0, InterruptionReasons.NOT_ASSIGNED));
      case GuestState.Running running ->
          orders.add(Order.Stop.of(id, incarnation, 0, InterruptionReasons.NOT_ASSIGNED));
      case GuestState.Refused refused -> orders.add(new Order.Drop(id, incarnation));
      case GuestState.Ended ended -> {
        // The history needs the usage of all nodes when the last of them has stopped.
        if (taskState == null
            || taskState.group() == null
            || taskState.incarnation() != incarnation) {
          orders.add(new Order.Drop(id, incarnation));
        }
      }
      case GuestState.Left left -> {
        if (!isImageNeeded(task, taskState, guest, left.image())) {
          orders.add(new Order.Drop(id, incarnation));
        }
      }
    }
  }

  /**
   * True if the host must keep the image, because neither it nor a newer one has reached the home
   * yet.
   */
  private boolean isImageNeeded(
      TaskKey task, TaskState taskState, Report.Guest guest, Image image) {
    if (image == null
        || taskState == null
        || taskState.phase() == TaskState.Phase.ENDED
        || taskState.mustStop()
        || taskState.incarnation() < guest.incarnation()) {
      return false;
    }
    boolean resumesFromImage = taskState.image() != null && taskState.image().hasSameStateAs(image);
    if (!resumesFromImage || !HomeCommands.needsImage(taskState, guest.incarnation(), image)) {
      return false;
    }
    HomeLinks.Fetch fetch = links.fetchState(task);
    boolean isFetchAbandoned = fetch != null && fetch.failures() >= books.limits().fetchAttempts();
    return !isFetchAbandoned || !links.hasRun(task, taskState.incarnation());
  }

  private Order stopOrder(TaskKey task, TaskState taskState, ProcessId id) {
    long graceMillis = books.job(task.job()).spec().graceMillis();
    return Order.Stop.of(
        id,
        taskState.incarnation(),
        graceMillis,
        taskState.cancelled() ? ExitReasons.CANCELLED : InterruptionReasons.OTHER_NODE_ENDED);
  }

  private Order startOrder(TaskKey task, TaskState taskState, ProcessId id, HostLink link) {
    long leaseMillis = startLeaseMillis(task, link);
    links.shortLeases().withdraw(task);
    if (link.hasReported()) {
      recordGrant(task, taskState, leaseMillis, link.receivedMillis());
    }
    return new Order.Start(
        id,
        taskState.incarnation(),
        taskState.image(),
        taskState.move(),
        links.rules().enforces(ProtocolRule.START_GRANTS_SHORT_LEASE)
            ? leaseMillis
            : links.leaseMillis(books, task),
        /* entry= */ null,
        books.job(task.job()).runsNow(),
        taskState.skipped());
  }

  private long startLeaseMillis(TaskKey task, HostLink link) {
    long fullMillis = links.leaseMillis(books, task);
    long millis = links.limitIfUnconfirmed(books, task, fullMillis);
    // A lease counts from the last report, and a task should not start on its last seconds.
    boolean isHalfExpired =
        millis < fullMillis && now.bootMillis() - link.receivedMillis() > millis / 2;
    return isHalfExpired || MultiNodeAttempts.awaitsOtherNodes(books, links, task)
        ? Order.Start.NO_LEASE
        : millis;
  }

  private boolean isRenewalDue(
      TaskKey task, TaskState taskState, long leaseMillis, long receivedMillis) {
    GrantedLeases.Grant lastGrant = links.leases().latestGrant(task, taskState.incarnation());
    if (lastGrant == null || lastGrant.untilMillis() == Long.MIN_VALUE) {
      return true;
    }
    long untilMillis = receivedMillis + links.leaseRules().homeWaitMillis(leaseMillis);
    return untilMillis - lastGrant.untilMillis()
        >= Math.min(
            books.limits().renewMillis(),
            Math.min(leaseMillis, links.enforcedLeaseMillis(books, task)) / 8);
  }

  private void recordGrant(
      TaskKey task, TaskState taskState, long leaseMillis, long receivedMillis) {
    if (leaseMillis > 0) {
      links
          .leases()
          .grant(task, taskState.incarnation(), leaseMillis, receivedMillis, links.leaseRules());
    }
  }
}
