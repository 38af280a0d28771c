package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BatchResult;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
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
public final class HomeMachineFixture {
  public static final long LEASE_MILLIS = 10_000;
  public static final LeaseRules LEASE_RULES = new LeaseRules(0.01, 0);

  private final List<BooksEvent> journal = new ArrayList<>();
  private final List<HomeEffect> effects = new ArrayList<>();
  HomeMachine machine;
  private long nowMillis = 1_000_000;
  private long session = 1;
  private final Map<NodeName, Long> reportSeqs = new HashMap<>();
  private final BooksLimits limits;
  private final LeaseRules rules;

  public HomeMachineFixture() {
    this(BooksLimits.DEFAULTS);
  }

  public HomeMachineFixture(BooksLimits limits) {
    this(limits, LEASE_RULES);
  }

  public HomeMachineFixture(BooksLimits limits, LeaseRules rules) {
    this.limits = limits;
    this.rules = rules;
    machine = new HomeMachine(new Books(JobFixtures.HOME, limits), rules, SafetyRules.SAFE, now());
    open();
  }

  public HomeMachine machine() {
    return machine;
  }

  public List<BooksEvent> journal() {
    return journal;
  }

  /** Returns the effects of the last command. */
  public List<HomeEffect> effects() {
    return effects;
  }

  public long nowMillis() {
    return nowMillis;
  }

  public void advance(long millis) {
    nowMillis += millis;
  }

  public void advanceTo(long bootMillis) {
    nowMillis = bootMillis;
  }

  public ClockReading now() {
    return new ClockReading(nowMillis + 1_000_000_000, nowMillis);
  }

  /** Simulates a restart: discards the in-memory state and replays the journal. */
  public void restart() {
    Books books = new Books(JobFixtures.HOME, limits);
    journal.forEach(books::apply);
    machine = new HomeMachine(books, rules, SafetyRules.SAFE, now());
    open();
  }

  /** Replaces the journal with the backup and starts a new session. */
  public void restoreFrom(List<BooksEvent> backup) {
    journal.clear();
    journal.addAll(backup);
    Books books = new Books(JobFixtures.HOME, limits);
    journal.forEach(books::apply);
    machine = new HomeMachine(books, LEASE_RULES, SafetyRules.SAFE, now());
    session++;
    openFromBackup();
  }

  /**
   * Opens the job records with the backup flag, which a restored node passes for its whole session.
   */
  public void openFromBackup() {
    run(new BooksCommand.Open(new HostId(JobFixtures.HOME, session), "store", true, true));
  }

  private void open() {
    run(new BooksCommand.Open(new HostId(JobFixtures.HOME, 1), "store", false));
  }

  public BooksReply run(BooksCommand command) {
    effects.clear();
    BatchResult result = machine.processBatch(List.of(command), now());
    journal.addAll(result.events());
    effects.addAll(result.effects());
    return result.replies().get(0);
  }

  /** Runs the command and returns the resulting events. */
  List<BooksEvent> runForEvents(BooksCommand command) {
    int startIndex = journal.size();
    run(command);
    return List.copyOf(journal.subList(startIndex, journal.size()));
  }

  public long submit(JobSpec spec) {
    return ((BooksReply.Accepted) run(new BooksCommand.Submit(null, spec, false))).id().number();
  }

  public BooksReply place(long job, HostId host, int... positions) {
    List<Run> ranges = new ArrayList<>();
    for (int position : positions) {
      ranges.add(Run.of(position));
    }
    return run(new BooksCommand.Place(List.of(new Assignment(job, ranges, host))));
  }

  public List<BooksEvent> report(HostId host, Report.Guest... guests) {
    long seq = reportSeqs.merge(host.node(), 1L, Long::sum);
    return runForEvents(new BooksCommand.HostReport(new Report(host, seq, null, List.of(guests))));
  }

  /** Sends a host report that carries the given machine id. */
  List<BooksEvent> reportFrom(String machineId, HostId host, Report.Guest... guests) {
    long seq = reportSeqs.merge(host.node(), 1L, Long::sum);
    Report report = new Report(host, seq, null, List.of(guests)).from(machineId);
    return runForEvents(new BooksCommand.HostReport(report));
  }

  /** Sends a report from a host session that took over the guests of an earlier session. */
  List<BooksEvent> reportAfterHandover(HostId host, long previousSession, Report.Guest... guests) {
    long seq = reportSeqs.merge(host.node(), 1L, Long::sum);
    return runForEvents(
        new BooksCommand.HostReport(
            new Report(host, seq, null, List.of(guests), false, previousSession)));
  }

  /** Returns the orders that the last command sent to the host. */
  public List<Order> orders(HostId host) {
    List<Order> orders = new ArrayList<>();
    for (HomeEffect effect : effects) {
      if (effect instanceof HomeEffect.SendOrders(NodeName to, Orders message)
          && message.to().equals(host)) {
        orders.addAll(message.orders());
      }
    }
    return orders;
  }

  public TaskState task(long job, int position) {
    return machine.books().job(job).taskState(position);
  }

  public static ProcessId id(long job) {
    return new ProcessId(JobFixtures.HOME, job, ProcessId.SINGLE);
  }

  public static Report.Guest guest(long job, int incarnation, GuestState state) {
    return Report.Guest.of(id(job), incarnation, state);
  }

  public static GuestState running() {
    return new GuestState.Running(1, null);
  }

  public static GuestState exited(int exitCode) {
    return new GuestState.Ended(Exit.code(exitCode), OutputEnds.NONE, 1, 2);
  }

  public static GuestState leftHost(Image image) {
    return new GuestState.Left(image, OutputEnds.NONE, "left");
  }

  public static GuestState moveRequested(int moveNumber, HostId target, Image image) {
    return new GuestState.AsksToMove(moveNumber, target, image, OutputEnds.NONE, "hand", 0, 5);
  }
}
