package dev.mosey.node.host;

import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.WireMessage;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/** Implements the home's side of the home-host protocol, with job records in memory. */
final class FakeHome {
  private static final long LEASE_MILLIS = 10_000;

  final BooksId books = new BooksId(NodeName.of("alpha"), "test", 1, 1);
  final List<String> violations = new ArrayList<>();

  /**
   * The downtime of each migration, from the safe point on the source to the start on the target.
   */
  final List<Long> downtimesMillis = new ArrayList<>();

  private final BiConsumer<NodeName, WireMessage> sender;
  private final Map<ProcessId, TaskRecord> tasks = new TreeMap<>();
  private final Map<HostId, Long> lastReportSeqs = new HashMap<>();
  private long seq;

  /** The state of one task. */
  static final class TaskRecord {
    final ProcessId id;
    final JobSpec spec;
    final String entry;
    final Map<Integer, ByteArrayOutputStream> log =
        Map.of(1, new ByteArrayOutputStream(), 2, new ByteArrayOutputStream());
    HostId host;
    int incarnation = 1;
    int moveNumber;
    int migrationCount;
    Image image;
    final Set<Blob> checkpoints = new HashSet<>();
    boolean isRunning;
    long pausedAtMillis;
    Exit exit;
    String refusal;

    TaskRecord(ProcessId id, JobSpec spec, String entry, HostId host) {
      this.id = id;
      this.spec = spec;
      this.entry = entry;
      this.host = host;
    }
  }

  FakeHome(BiConsumer<NodeName, WireMessage> sender) {
    this.sender = sender;
  }

  synchronized TaskRecord place(ProcessId id, JobSpec spec, String entry, HostId host) {
    TaskRecord task = new TaskRecord(id, spec, entry, host);
    tasks.put(id, task);
    sendOrders(host, List.of(startOrder(task, 0)));
    return task;
  }

  synchronized String log(TaskRecord task, int stream) {
    return task.log.get(stream).toString(StandardCharsets.UTF_8);
  }

  synchronized boolean isFinished(TaskRecord task) {
    return task.exit != null || task.refusal != null;
  }

  synchronized HostId hostOf(TaskRecord task) {
    return task.host;
  }

  synchronized boolean isRunning(TaskRecord task) {
    return task.isRunning;
  }

  synchronized int migrationCount(TaskRecord task) {
    return task.migrationCount;
  }

  /** Resends the start order of every task that has not been reported as running. */
  synchronized void tick() {
    for (TaskRecord task : tasks.values()) {
      if (!task.isRunning && !isFinished(task)) {
        sendOrders(task.host, List.of(startOrder(task, 0)));
      }
    }
  }

  private Order startOrder(TaskRecord task, long leaseMillis) {
    return new Order.Start(
        task.id, task.incarnation, task.image, task.moveNumber, leaseMillis, task.entry);
  }

  private void sendOrders(HostId host, List<Order> orders) {
    Map<Long, JobSpec> specs = new HashMap<>();
    for (Order order : orders) {
      if (order instanceof Order.Start start) {
        specs.put(start.id().job(), tasks.get(start.id()).spec);
      }
    }
    long reportSeq = lastReportSeqs.getOrDefault(host, 0L);
    List<Order> leasedOrders = new ArrayList<>();
    for (Order order : orders) {
      // The host can use a lease only if the orders answer a report; otherwise it waits for the
      // next orders.
      leasedOrders.add(
          order instanceof Order.Start start && start.leaseMillis() == 0
              ? startOrder(tasks.get(start.id()), LEASE_MILLIS)
              : order);
    }
    sender.accept(host.node(), new Orders(books, ++seq, host, reportSeq, leasedOrders, specs));
  }

  synchronized void onMessage(Envelope envelope) {
    if (envelope.message() instanceof Report report) {
      onReport(report);
    }
    if (envelope.message() instanceof Output output) {
      onOutput(envelope.from(), output);
    }
  }

  private void onReport(Report report) {
    HostId host = report.host();
    if (report.seq() <= lastReportSeqs.getOrDefault(host, 0L)) {
      return;
    }
    lastReportSeqs.put(host, report.seq());
    Map<String, Report.Guest> guestsByAttempt = new HashMap<>();
    report
        .guests()
        .forEach(reportedGuest ->
            guestsByAttempt.put(
                reportedGuest.id() + "-" + reportedGuest.incarnation(), reportedGuest));
    List<Order> orders = new ArrayList<>();
    for (TaskRecord task : List.copyOf(tasks.values())) {
      if (!host.equals(task.host) || isFinished(task)) {
        continue;
      }
      Report.Guest guest = guestsByAttempt.get(task.id + "-" + task.incarnation);
      if (guest == null) {
        orders.add(startOrder(task, LEASE_MILLIS));
      } else {
        reconcileGuest(task, guest, orders);
      }
    }
    for (Report.Guest guest : report.guests()) {
      TaskRecord task = tasks.get(guest.id());
      boolean isStale = guest.incarnation() < task.incarnation;
      if (isStale && guest.state() instanceof GuestState.AsksToMove moveRequest) {
        orders.add(new Order.Moved(guest.id(), guest.incarnation(), moveRequest.move()));
      } else if (isStale && task.isRunning || isFinished(task)) {
        orders.add(new Order.Drop(guest.id(), guest.incarnation()));
      }
    }
    if (!orders.isEmpty()) {
      sendOrders(host, orders);
    }
  }

  private void reconcileGuest(TaskRecord task, Report.Guest guest, List<Order> orders) {
    switch (guest.state()) {
      case GuestState.Preparing ignored -> orders.add(startOrder(task, LEASE_MILLIS));
      case GuestState.Running running -> {
        if (running.checkpoint() != null) {
          task.checkpoints.add(running.checkpoint().blob());
        }
        orders.add(new Order.Renew(task.id, task.incarnation, LEASE_MILLIS));
        if (!task.isRunning && running.startedAtMillis() > 0) {
          task.isRunning = true;
          if (task.pausedAtMillis > 0) {
            downtimesMillis.add(running.startedAtMillis() - task.pausedAtMillis);
          }
        }
      }
      case GuestState.AsksToMove moveRequest -> {
        orders.add(new Order.Moved(task.id, task.incarnation, moveRequest.move()));
        task.pausedAtMillis = moveRequest.pausedAtMillis();
        task.moveNumber = moveRequest.move();
        task.migrationCount++;
        startNextAttempt(task, moveRequest.target(), moveRequest.image());
      }
      case GuestState.Left leftState -> {
        task.pausedAtMillis = 0;
        startNextAttempt(task, task.host, leftState.image());
      }
      case GuestState.Refused refused -> task.refusal = refused.code() + ": " + refused.why();
      case GuestState.Ended endedState -> {
        task.exit = endedState.exit();
        if (endedState.ends().stdout() != task.log.get(1).size()) {
          violations.add(
              task.id + " ended at " + endedState.ends() + " with " + task.log.get(1).size());
        }
      }
    }
  }

  private void startNextAttempt(TaskRecord task, HostId host, Image image) {
    task.host = host;
    task.incarnation++;
    task.isRunning = false;
    task.image =
        image == null
            ? null
            : new Image(
                image.blob(),
                image.format(),
                task.host.node(),
                image.stdout(),
                image.stderr(),
                image.takenAtMillis());
    truncateLog(task, 1, image == null ? 0 : image.stdout());
    truncateLog(task, 2, image == null ? 0 : image.stderr());
    sendOrders(host, List.of(startOrder(task, 0)));
  }

  private void truncateLog(TaskRecord task, int stream, long length) {
    ByteArrayOutputStream log = task.log.get(stream);
    if (log.size() < length) {
      violations.add(task.id + " has a gap from " + log.size() + " to " + length);
    }
    byte[] bytes = log.toByteArray();
    log.reset();
    log.write(bytes, 0, (int) Math.min(length, bytes.length));
  }

  private void onOutput(HostId from, Output output) {
    TaskRecord task = tasks.get(output.id());
    String refusal = output.incarnation() == task.incarnation ? null : "an older incarnation";
    ByteArrayOutputStream log = task.log.get(output.stream());
    if (refusal == null && output.offset() == log.size()) {
      log.writeBytes(output.bytes());
    }
    sender.accept(
        from.node(),
        new OutputTaken(output.id(), output.incarnation(), output.stream(), log.size(), refusal));
  }
}
