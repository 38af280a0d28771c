package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Drives a {@link HomeMachine} with a manual clock and records its journal and effects. */
final class HomeMachineFixture {
  static final long LEASE = 10_000;
  static final LeaseRules RULES = new LeaseRules(0.01, 0);

  final List<BooksEvent> journal = new ArrayList<>();
  final List<HomeEffect> effects = new ArrayList<>();
  HomeMachine machine;
  long millis = 1_000_000;
  private long session = 1;
  private final Map<NodeName, Long> seqs = new HashMap<>();
  private final BooksLimits limits;
  private final LeaseRules rules;

  HomeMachineFixture() {
    this(BooksLimits.USUAL);
  }

  HomeMachineFixture(BooksLimits limits) {
    this(limits, RULES);
  }

  HomeMachineFixture(BooksLimits limits, LeaseRules rules) {
    this.limits = limits;
    this.rules = rules;
    machine = new HomeMachine(new Books(HomeSamples.HOME, limits), rules, SafetyRules.SAFE, now());
    open();
  }

  ClockReading now() {
    return new ClockReading(millis + 1_000_000_000, millis);
  }

  /** Simulates a restart: discards the in-memory state and replays the journal. */
  void restart() {
    Books books = new Books(HomeSamples.HOME, limits);
    journal.forEach(books::apply);
    machine = new HomeMachine(books, rules, SafetyRules.SAFE, now());
    open();
  }

  /** Replaces the journal with the backup and starts a new session. */
  void restoreFrom(List<BooksEvent> backup) {
    journal.clear();
    journal.addAll(backup);
    Books books = new Books(HomeSamples.HOME, limits);
    journal.forEach(books::apply);
    machine = new HomeMachine(books, RULES, SafetyRules.SAFE, now());
    session++;
    openFromBackup();
  }

  /**
   * Opens the job records with the backup flag, which a restored node passes for its whole session.
   */
  void openFromBackup() {
    run(new BooksCommand.Open(new HostId(HomeSamples.HOME, session), "store", true, true));
  }

  private void open() {
    run(new BooksCommand.Open(new HostId(HomeSamples.HOME, 1), "store", false));
  }

  BooksReply run(BooksCommand command) {
    effects.clear();
    BatchResult turn = machine.turn(List.of(command), now());
    journal.addAll(turn.events());
    effects.addAll(turn.effects());
    return turn.replies().get(0);
  }

  /** Runs the command and returns the resulting events. */
  List<BooksEvent> events(BooksCommand command) {
    int before = journal.size();
    run(command);
    return List.copyOf(journal.subList(before, journal.size()));
  }

  long submit(JobSpec spec) {
    return ((BooksReply.Accepted) run(new BooksCommand.Submit(null, spec, false))).id().number();
  }

  BooksReply place(long job, HostId host, int... positions) {
    List<Run> runs = new ArrayList<>();
    for (int position : positions) {
      runs.add(Run.of(position));
    }
    return run(new BooksCommand.Place(List.of(new Assignment(job, runs, host))));
  }

  List<BooksEvent> report(HostId host, Report.Guest... guests) {
    long seq = seqs.merge(host.node(), 1L, Long::sum);
    return events(new BooksCommand.HostReport(new Report(host, seq, null, List.of(guests))));
  }

  /** Sends a host report that carries the given machine id. */
  List<BooksEvent> reportFrom(String machine, HostId host, Report.Guest... guests) {
    long seq = seqs.merge(host.node(), 1L, Long::sum);
    Report report = new Report(host, seq, null, List.of(guests)).from(machine);
    return events(new BooksCommand.HostReport(report));
  }

  /** Sends a report from a host session that took over the guests of an earlier session. */
  List<BooksEvent> handedOn(HostId host, long continues, Report.Guest... guests) {
    long seq = seqs.merge(host.node(), 1L, Long::sum);
    return events(
        new BooksCommand.HostReport(
            new Report(host, seq, null, List.of(guests), false, continues)));
  }

  /** Returns the orders that the last command sent to the host. */
  List<Order> orders(HostId host) {
    List<Order> orders = new ArrayList<>();
    for (HomeEffect effect : effects) {
      if (effect instanceof HomeEffect.SendOrders(NodeName to, Orders sent)
          && sent.to().equals(host)) {
        orders.addAll(sent.orders());
      }
    }
    return orders;
  }

  TaskState element(long job, int position) {
    return machine.books().job(job).element(position);
  }

  static ProcessId id(long job) {
    return new ProcessId(HomeSamples.HOME, job, ProcessId.SINGLE);
  }

  static Report.Guest guest(long job, int incarnation, GuestState state) {
    return Report.Guest.of(id(job), incarnation, state);
  }

  static GuestState running() {
    return new GuestState.Running(1, null);
  }

  static GuestState ended(int code) {
    return new GuestState.Ended(Exit.code(code), OutputEnds.NONE, 1, 2);
  }

  static GuestState left(Image image) {
    return new GuestState.Left(image, OutputEnds.NONE, "left");
  }

  static GuestState asks(int move, HostId target, Image image) {
    return new GuestState.AsksToMove(move, target, image, OutputEnds.NONE, "hand", 0, 5);
  }
}
