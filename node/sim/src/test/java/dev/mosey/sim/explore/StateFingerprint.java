package dev.mosey.sim.explore;

import dev.mosey.policy.home.HomeLinks;
import dev.mosey.policy.home.HostLink;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BatchResult;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.IncomingMigration;
import dev.mosey.policy.lease.ExtensionLog;
import dev.mosey.policy.lease.GrantedLeases.Grant;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Hashes only those parts of a state that affect its future, so that states that differ only in
 * history are merged. Times are relative to now and clamped, attempt numbers are relative to the
 * task's current attempt, and sequence numbers of reports and orders are replaced by their rank.
 */
final class StateFingerprint {
  private final ExploredState state;
  private final int[] currentIncarnations;
  private final long[][] reportSequences = new long[2][];
  private long hash = 0x9E3779B97F4A7C15L;

  private StateFingerprint(ExploredState state) {
    this.state = state;
    this.currentIncarnations = new int[state.profile.tasks + 1];
  }

  static long of(ExploredState state) {
    return new StateFingerprint(state).compute();
  }

  private long compute() {
    for (Job job : state.home.books().jobs()) {
      TaskState task = job.taskState(0);
      currentIncarnations[(int) job.number()] =
          task != null ? task.incarnation() : job.isEnded() ? job.exitOf(0).incarnation() : 0;
    }
    reportSequences[0] = reportNumbers(state.hostA);
    reportSequences[1] = reportNumbers(state.hostB);
    add(state.profile.timeSteps - state.time);
    add(state.placementsLeft);
    add(state.migrationsLeft);
    add(state.homeCrashesLeft);
    add(state.hostCrashesLeft);
    add(state.duplicatesLeft);
    add(state.cancelsLeft);
    add(state.signalsSent);
    add(state.handledSignals());
    add(state.exitsLeft);
    add(state.failuresLeft);
    add(state.corruptionsLeft);
    add(state.freezesLeft);
    add(state.stallsLeft);
    if (state.profile.onExpiry != null) {
      addWitnessState();
    }
    addHome();
    state.hosts().forEach(this::addHost);
    addMessages();
    return hash;
  }

  private void add(long value) {
    hash = mix(hash ^ mix(value + 0x632BE59BD9B4E019L));
  }

  private void addEnum(Enum<?> value) {
    add(value == null ? 0 : value.name().hashCode());
  }

  private static long mix(long value) {
    long z = (value ^ (value >>> 30)) * 0xBF58476D1CE4E5B9L;
    z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
    return z ^ (z >>> 31);
  }

  /** Returns the sorted sequence numbers of the host's reports that may still be compared. */
  private long[] reportNumbers(HostNode host) {
    HostLink link = state.home.machine.links().host(host.name);
    long[] numbers = new long[state.inFlight.size() + 1];
    int count = 0;
    numbers[count++] = link == null ? 0 : link.reportSeq();
    for (InFlightMessage envelope : state.inFlight) {
      numbers[count++] =
          envelope.message() instanceof Report report && envelope.from().equals(host.name)
              ? report.seq()
              : envelope.message() instanceof Orders orders && envelope.to().equals(host.name)
                  ? orders.answers()
                  : 0;
    }
    Arrays.sort(numbers);
    int distinctCount = 1;
    for (long number : numbers) {
      if (number != numbers[distinctCount - 1]) {
        numbers[distinctCount++] = number;
      }
    }
    return Arrays.copyOf(numbers, distinctCount);
  }

  private void addReportNumber(HostNode host, long seq) {
    int index = host.name.equals(state.hostA.name) ? 0 : 1;
    add(Arrays.binarySearch(reportSequences[index], seq));
    Long sentAt = host.hostMachine.reportSendTimes(state.home.name).get(seq);
    add(sentAt == null ? 1 : clampPast(sentAt - state.nowAt(host.name).bootMillis()));
  }

  /** Clamps an offset into the past to the range in which a lease can still matter. */
  private long clampPast(long offsetMillis) {
    return Math.max(offsetMillis, -(state.profile.leaseSteps + 1) * ExploredState.HOME_STEP_MILLIS);
  }

  private static long remainingMillis(long deadline, long now) {
    return deadline == Long.MAX_VALUE ? -1 : Math.max(0, deadline - now);
  }

  /** Times need not be relative here, because the current time is part of the hash. */
  private void addWitnessState() {
    addEnum(state.absence);
    NodeName home = state.home.name;
    HomeLinks links = state.home.machine.links();
    add(links.connectivity().contactMillis());
    for (HostNode host : state.hosts()) {
      NodeName other = state.otherHost(host).name;
      long now = state.nowAt(host.name).bootMillis();
      ExtensionLog log = host.hostMachine.extensionLog();
      add(Objects.hashCode(links.evidence().period(host.name, other)));
      add(log.lastExtensionMillis(home, other));
      add(log.acknowledgedMillis(home, new Witnesses(List.of(other)), now));
      add(log.isRequestDue(home, other, now) ? 1 : 0);
    }
  }

  private void addHome() {
    HomeLinks links = state.home.machine.links();
    long now = state.nowAt(state.home.name).bootMillis();
    for (Job job : state.home.books().jobs()) {
      addJob(job, links, now);
    }
    add(state.home.books().id().opening());
    add(clampPast(links.openedMillis() - now));
    state.home.images.forEach(this::addImageName);
    addPendingWrite();
    for (HostNode host : state.hosts()) {
      HostLink link = links.host(host.name);
      if (link == null) {
        add(0);
        continue;
      }
      add(link.host().session());
      add(link.oldestGuestSession());
      add(link.firstSessionOnMachine());
      addReportNumber(host, link.reportSeq());
      add(link.hasReported() ? clampPast(link.receivedMillis() - now) : 1);
      for (ProcessId id : link.processes()) {
        link.guests(id).forEach(this::addReportedGuest);
      }
    }
  }

  /** Hashes the pending write: its events, and the orders that will be sent once it completes. */
  private void addPendingWrite() {
    add(state.home.isStalled() ? 1 : 0);
    BatchResult batch = state.home.pendingWrite();
    if (batch != null) {
      add(batch.events().toString().hashCode());
      for (HomeEffect effect : batch.effects()) {
        if (effect instanceof HomeEffect.SendOrders(var recipient, var orders)) {
          addHost(orders.to());
          addReportNumber(state.host(recipient), orders.answers());
          orders.orders().forEach(this::addOrder);
        }
      }
    }
  }

  private void addJob(Job job, HomeLinks links, long now) {
    add(job.number());
    addEnum(job.isEnded() ? job.exitOf(0).outcome() : null);
    TaskState task = job.taskState(0);
    if (task == null) {
      return;
    }
    TaskKey taskKey = new TaskKey(job.number(), 0);
    addEnum(task.phase());
    addHost(task.host());
    addImage(task.image());
    addImage(task.checkpoint());
    addImage(task.earlier());
    add(task.checkpointOf() == 0 ? -1 : task.incarnation() - task.checkpointOf());
    add(task.move());
    add((task.cancelled() ? 1 : 0) + (task.lapsed() ? 2 : 0) + (task.again() ? 4 : 0));
    addEnum(task.frozen());
    add(links.pendingOrders().unacknowledgedCount(taskKey));
    add(links.hasRun(taskKey, task.incarnation()) ? 1 : 0);
    add(Objects.hashCode(links.shortLeases().requested(taskKey)));
    add(links.shortLeases().isConfirmed(taskKey) ? 1 : 0);
    add(links.hostsMissingImage(taskKey).hashCode());
    add(Math.min(3, links.fetchFailures(taskKey)));
    addGrant(links.leases().latestGrant(taskKey, task.incarnation()), now);
    if (task.group() != null) {
      addHost(task.hosts().getLast());
      add(task.group().ends().toString().hashCode());
      add(links.hasRun(taskKey.withShare(1), task.incarnation()) ? 1 : 0);
      addGrant(links.leases().latestGrant(taskKey.withShare(1), task.incarnation()), now);
    }
  }

  private void addGrant(Grant grant, long now) {
    add(grant != null && grant.isExtensible() ? 1 : 0);
    add(
        grant == null
            ? -7
            : grant.placedMillis() == Long.MIN_VALUE ? -8 : clampPast(grant.placedMillis() - now));
    add(
        grant == null
            ? -7
            : grant.untilMillis() == Long.MIN_VALUE
                ? -8
                : remainingMillis(grant.untilMillis(), now));
  }

  private void addHost(HostNode host) {
    long now = state.nowAt(host.name).bootMillis();
    add(host.id().session());
    add(host.hostMachine.oldestGuestSession() + (host.hostMachine.isHandingOver() ? 1_000_000 : 0));
    for (Guest guest : host.hostMachine.allGuests()) {
      addGuest(guest, host, now);
    }
    for (IncomingMigration incomingMigration : host.hostMachine.incomingMigrations()) {
      addIncarnation(incomingMigration.id(), incomingMigration.incarnation());
      add(incomingMigration.moveNumber());
      addImage(incomingMigration.sourceImage());
      addImage(incomingMigration.image());
      add(incomingMigration.isAcknowledged() ? 1 : 0);
      add(remainingMillis(incomingMigration.expiresAtMillis(), now));
    }
    add(host.machineNumber);
    add(state.profile.keepsProgress && host.hasStarted ? 1 : 0);
    add(state.profile.expectsSigterm && host.hasHandledSigterm ? 1 : 0);
    addWorkloads(host.workloads, now);
    addWorkloads(host.partitionedWorkloads, now);
    for (Map.Entry<ProcessId, ? extends Map<Integer, Guest>> entry : host.spool.entrySet()) {
      for (Guest guest : entry.getValue().values()) {
        addIncarnation(guest.id(), guest.incarnation());
        addEnum(guest.phase());
        addImage(guest.image());
      }
    }
    host.images.forEach(this::addImageName);
    for (HostInput input : host.keeperEvents) {
      if (input instanceof HostInput.WorkloadExited ended) {
        addIncarnation(ended.id(), ended.incarnation());
        add(ended.exit().shellStatus());
      } else {
        add(input.toString().hashCode());
      }
    }
    add(host.booksByHome.isEmpty() ? 0 : host.booksByHome.firstEntry().getValue().opening());
  }

  private void addWorkloads(List<ModelWorkload> workloads, long now) {
    long sum = 0;
    for (ModelWorkload workload : workloads) {
      StateFingerprint itemFingerprint = new StateFingerprint(state);
      itemFingerprint.currentIncarnations[(int) workload.id().job()] =
          currentIncarnations[(int) workload.id().job()];
      itemFingerprint.addIncarnation(workload.id(), workload.incarnation());
      itemFingerprint.add(remainingMillis(workload.deadline(), now));
      itemFingerprint.add((workload.isPaused() ? 1 : 0) + (workload.isDying() ? 2 : 0));
      sum += itemFingerprint.hash;
    }
    add(sum);
  }

  private void addGuest(Guest guest, HostNode host, long now) {
    addIncarnation(guest.id(), guest.incarnation());
    addEnum(guest.phase());
    add((guest.bodyThere() ? 1 : 0) + (guest.imageReady() ? 2 : 0));
    add(remainingMillis(guest.lease().deadlineMillis(), now));
    add((guest.lease().witnesses() == null ? 0 : 1) + (guest.isCancelledOnHost() ? 2 : 0));
    add(Objects.hashCode(guest.lease().shortened()));
    add(guest.lease().confirmed() ? 1 : 0);
    addImage(guest.startImage());
    addImage(guest.image());
    add(guest.lastMove());
    add(Objects.hashCode(guest.lastSignal()));
    Guest.Move move = guest.move();
    if (move != null) {
      add(move.number());
      add(move.node().hashCode());
      addHost(move.target());
      add(remainingMillis(move.until(), now));
    }
    add(guest.exit() == null ? -1 : guest.exit().shellStatus());
    addEnum(guest.refusal());
    addEnum(guest.frozen());
    if (guest.phase() == Guest.Phase.PREPARING || guest.phase() == Guest.Phase.QUEUED) {
      long waitedMillis = state.nowAt(host.name).epochMillis() - guest.arrivedAtMillis();
      add(Math.min(waitedMillis, state.settings().reservationMillis() + 1));
    }
  }

  /**
   * Hashes the messages as an unordered set. Order affects only which message of a type is lost
   * first.
   */
  private void addMessages() {
    long sum = 0;
    for (InFlightMessage envelope : state.inFlight) {
      StateFingerprint itemFingerprint = new StateFingerprint(state);
      System.arraycopy(
          currentIncarnations,
          0,
          itemFingerprint.currentIncarnations,
          0,
          currentIncarnations.length);
      itemFingerprint.reportSequences[0] = reportSequences[0];
      itemFingerprint.reportSequences[1] = reportSequences[1];
      itemFingerprint.addMessage(envelope);
      sum += itemFingerprint.hash;
    }
    add(sum);
  }

  private void addMessage(InFlightMessage envelope) {
    add(envelope.from().hashCode());
    add(envelope.to().hashCode());
    switch (envelope.message()) {
      case Report report -> {
        add(1);
        add(report.host().session());
        add(report.continues());
        addReportNumber(state.host(envelope.from()), report.seq());
        report.guests().forEach(this::addReportedGuest);
      }
      case Orders orders -> {
        add(2);
        HostNode recipient = state.host(envelope.to());
        add(orders.to().session());
        add(orders.books().opening());
        addReportNumber(recipient, orders.answers());
        addOrdersRank(orders, recipient);
        orders.orders().forEach(this::addOrder);
      }
      case Object other -> {
        add(3);
        new MessageFingerprint(this::add, this::addIncarnation, this::addImage).add(other);
      }
    }
  }

  /**
   * Hashes the rank of the orders among those in flight, and whether the host would accept them.
   */
  private void addOrdersRank(Orders orders, HostNode recipient) {
    int rank = 0;
    for (InFlightMessage envelope : state.inFlight) {
      if (envelope.message() instanceof Orders other
          && envelope.to().equals(recipient.name)
          && other.books().opening() == orders.books().opening()
          && other.seq() < orders.seq()) {
        rank++;
      }
    }
    add(rank);
    boolean hasSameBooks =
        recipient.hostMachine.knownBooksIds().stream()
            .anyMatch(books -> books.opening() == orders.books().opening());
    boolean hasNewerBooks =
        recipient.hostMachine.knownBooksIds().stream()
            .anyMatch(books -> books.opening() > orders.books().opening());
    boolean isAcceptable =
        !hasNewerBooks
            && (!hasSameBooks || orders.seq() > recipient.hostMachine.ordersSeq(state.home.name));
    add(isAcceptable ? 1 : 0);
  }

  private void addOrder(Orders.Order order) {
    addIncarnation(order.id(), order.incarnation());
    switch (order) {
      case Orders.Order.Start start -> {
        add(1);
        addImage(start.image());
        add(start.move());
        add(start.leaseMillis());
      }
      case Orders.Order.Renew renew -> {
        add(2);
        add(renew.leaseMillis());
        add(Objects.hashCode(renew.shortLease()));
      }
      case Orders.Order.Stop stop -> {
        add(3);
        add(stop.graceMillis());
      }
      case Orders.Order.Moved moved -> add(moved.needsImage() ? 13 : 4);
      case Orders.Order.MoveAborted aborted -> {
        add(5);
        add(aborted.move());
      }
      case Orders.Order.Drop drop -> add(6);
      case Orders.Order.PleaseMove moveRequest -> add(7);
      case Orders.Order.Signal signal -> add(signal.request().hashCode());
      case Orders.Order.SignalSteps signal -> add(8);
      case Orders.Order.Freeze freeze -> add(freeze.frozen() ? 9 : 10);
      case Orders.Order.Save save -> add(11);
      case Orders.Order.TimeLimit limit -> add(12);
    }
  }

  private void addReportedGuest(Report.Guest guest) {
    addIncarnation(guest.id(), guest.incarnation());
    add(guest.shortLease());
    add(Objects.hashCode(guest.lastSignal()));
    switch (guest.state()) {
      case Report.GuestState.Preparing() -> add(1);
      case Report.GuestState.Running running -> {
        add(running.frozen() ? 7 : 2);
        addImage(running.checkpoint());
      }
      case Report.GuestState.AsksToMove moveRequest -> {
        add(3);
        add(moveRequest.move());
        addHost(moveRequest.target());
        addImage(moveRequest.image());
      }
      case Report.GuestState.Left left -> {
        add(4);
        addImage(left.image());
        addEnum(left.frozen());
      }
      case Report.GuestState.Refused refused -> {
        add(5);
        addEnum(refused.code());
      }
      case Report.GuestState.Ended ended -> {
        add(6);
        add(ended.exit().shellStatus());
      }
    }
  }

  private void addIncarnation(ProcessId id, int incarnation) {
    add(id.job());
    add(currentIncarnations[(int) id.job()] - incarnation);
  }

  private void addImage(Image image) {
    if (image == null) {
      add(-3);
      return;
    }
    add(image.at().hashCode());
    addImageName(image.blob().sha256());
  }

  private void addImageName(String blob) {
    int job = ImageName.job(blob);
    add(job);
    add(currentIncarnations[job] - ImageName.incarnation(blob));
    add(ImageName.migrationNumber(blob));
  }

  private void addHost(HostId host) {
    NodeName node = host == null ? null : host.node();
    add(node == null ? -5 : node.hashCode());
    add(host == null ? 0 : host.session());
  }
}
