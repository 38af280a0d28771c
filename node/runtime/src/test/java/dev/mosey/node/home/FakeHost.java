package dev.mosey.node.home;

import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.Guest;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * A host that applies orders and reports its guests according to the protocol, but runs nothing.
 * The test decides when a task exits, migrates or is lost. Thread-safe.
 */
public final class FakeHost {

  private final HostId id;
  private final Consumer<WireMessage> toHome;
  private final boolean exitsImmediately;
  private final Map<ProcessId, Guest> guests = new LinkedHashMap<>();
  private final Map<Long, JobSpec> specs = new ConcurrentHashMap<>();
  private final Map<ProcessId, List<String>> commands = new ConcurrentHashMap<>();
  private final List<Order> receivedOrders = new ArrayList<>();
  private final List<OutputTaken> outputAcks = new ArrayList<>();
  private BooksId books;
  private long lastOrdersSeq;
  private long ordersCount;
  private long reportSeq;

  /** The code with which every start is rejected, or null to accept starts. */
  volatile RefusalCode refusalCode;

  FakeHost(HostId id, Consumer<WireMessage> toHome, boolean exitsImmediately) {
    this.id = id;
    this.toHome = toHome;
    this.exitsImmediately = exitsImmediately;
  }

  public HostId id() {
    return id;
  }

  /** Handles a message from the home. */
  synchronized void receive(WireMessage message) {
    if (message instanceof Orders orders) {
      ordersCount++;
      apply(orders);
    } else if (message instanceof OutputTaken ack) {
      outputAcks.add(ack);
    }
  }

  private void apply(Orders orders) {
    boolean isNewer =
        books == null
            || (orders.books().succeeds(books)
                && (orders.books().opening() > books.opening() || orders.seq() > lastOrdersSeq));
    if (!orders.to().equals(id) || !isNewer) {
      return;
    }
    books = orders.books();
    lastOrdersSeq = orders.seq();
    specs.putAll(orders.specs());
    boolean changed = false;
    for (Order order : orders.orders()) {
      changed |= apply(order);
    }
    if (changed) {
      report();
    }
  }

  private boolean apply(Order order) {
    receivedOrders.add(order);
    Guest guest = guests.get(order.id());
    boolean isSameAttempt = guest != null && guest.incarnation() == order.incarnation();
    return switch (order) {
      case Order.Start start -> {
        if (isSameAttempt || (guest != null && guest.incarnation() > start.incarnation())) {
          yield false;
        }
        GuestState state = new GuestState.Running(1, null);
        if (exitsImmediately) {
          state = new GuestState.Ended(Exit.code(0), OutputEnds.NONE, 1, 2);
        }
        if (refusalCode != null) {
          state = new GuestState.Refused(refusalCode, "it can't");
        }
        guests.put(start.id(), Guest.of(start.id(), start.incarnation(), state));
        commands.put(start.id(), specs.get(start.id().job()).command());
        yield true;
      }
      case Order.Stop stop -> {
        if (guest == null) {
          GuestState refusedState = new GuestState.Refused(RefusalCode.STOPPED, stop.why());
          guests.put(stop.id(), Guest.of(stop.id(), stop.incarnation(), refusedState));
          yield true;
        }
        yield isSameAttempt
            && isRunning(guest)
            && setState(stop.id(), exitedState(Exit.signal(15)));
      }
      case Order.Moved moved ->
          isSameAttempt
              && setState(moved.id(), new GuestState.Left(null, OutputEnds.NONE, "moved"));
      case Order.MoveAborted aborted ->
          isSameAttempt && setState(aborted.id(), new GuestState.Running(1, null));
      case Order.Drop drop -> {
        if (isSameAttempt) {
          guests.remove(drop.id());
        }
        yield isSameAttempt;
      }
      case Order.Renew renew -> false;
      case Order.PleaseMove moveRequest -> false;
      case Order.Signal signal -> false;
      case Order.SignalSteps signal -> false;
      case Order.Freeze freeze ->
          isSameAttempt && setState(freeze.id(), new GuestState.Running(1, null, freeze.frozen()));
      case Order.Save save -> false;
      case Order.TimeLimit save -> false;
    };
  }

  private static boolean isRunning(Guest guest) {
    return guest.state() instanceof GuestState.Running
        || guest.state() instanceof GuestState.AsksToMove;
  }

  private static GuestState exitedState(Exit exit) {
    return new GuestState.Ended(exit, OutputEnds.NONE, 1, 2);
  }

  /** Adds a guest that the home already knows, without sending a report. */
  public synchronized void addGuest(ProcessId processId, int incarnation, GuestState state) {
    guests.put(processId, Guest.of(processId, incarnation, state));
  }

  /** Sets a guest's state without sending a report. */
  public synchronized boolean setState(ProcessId processId, GuestState state) {
    Guest guest = guests.get(processId);
    guests.put(processId, new Guest(processId, guest.incarnation(), state, 1234, 5678, null));
    return true;
  }

  /** Marks a guest as exited and sends a report. */
  public synchronized void reportExit(ProcessId processId, Exit exit, OutputEnds outputEnds) {
    setState(processId, new GuestState.Ended(exit, outputEnds, 1, 2));
    report();
  }

  /** Sends a report that requests a guest's migration to the target host. */
  synchronized void requestMigration(
      ProcessId processId, int moveNumber, HostId target, Image image, OutputEnds outputEnds) {
    setState(
        processId,
        new GuestState.AsksToMove(moveNumber, target, image, outputEnds, "balance", 12.5, 1_000));
    report();
  }

  /** Reports all guests to the home. */
  public synchronized void report() {
    reportSeq++;
    toHome.accept(new Report(id, reportSeq, books, List.copyOf(guests.values())));
  }

  /** Sends a chunk of output. */
  public void sendOutput(
      ProcessId processId, int incarnation, int stream, long offset, String text) {
    toHome.accept(
        new Output(
            processId,
            incarnation,
            stream,
            offset,
            text.getBytes(java.nio.charset.StandardCharsets.UTF_8)));
  }

  public synchronized List<Guest> guests() {
    return List.copyOf(guests.values());
  }

  synchronized List<Order> receivedOrders() {
    return List.copyOf(receivedOrders);
  }

  /** Returns the number of {@code Orders} messages received. */
  synchronized long ordersCount() {
    return ordersCount;
  }

  synchronized List<OutputTaken> outputAcks() {
    return List.copyOf(outputAcks);
  }

  Map<ProcessId, List<String>> commands() {
    return commands;
  }

  JobSpec spec(long job) {
    return specs.get(job);
  }
}
