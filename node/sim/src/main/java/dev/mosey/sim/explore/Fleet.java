package dev.mosey.sim.explore;

import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksLimits;
import dev.mosey.policy.home.HostCircuitBreaker;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.GuestsSettings;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.SplittableRandom;

/**
 * A deterministic simulation of the whole protocol, using the production state machines of many
 * homes and hosts with drifting clocks. The network delays, duplicates, reorders and drops
 * messages. Machines join, crash, hang, are partitioned and restore old backups, all drawn from the
 * seed.
 *
 * <p>Whereas {@link Explorer} tries every order of a few events, this class runs long histories on
 * many nodes. After each event it checks the affected nodes: running tasks match the job records,
 * no task runs twice, no attempt number is reused, and no task finishes twice. Once the faults
 * stop, every task must finish and be cleaned up by its host.
 */
public final class Fleet implements ModelEnvironment {
  /** Keeps any two clock rates within the one percent that the protocol tolerates. */
  private static final double DRIFT = 0.0045;

  private static final long FAIR_MILLIS = 600_000;
  private static final int TRACE_KEPT = 60;

  /** The maximum time that a kill takes. Homes wait slightly longer, as in production. */
  private static final long KILL_MILLIS = 200;

  /** A deadline this late means no lease, as for a task that runs on its home node. */
  private static final long NO_LEASE = Long.MAX_VALUE / 8;

  /**
   * The outcome of one seed.
   *
   * @param events the number of simulated events
   * @param ended the number of finished jobs
   * @param restarts the number of restarts and migrations in the job records
   * @param fault the violated invariant, or null
   * @param trace the last events before the violation
   */
  public record Result(
      long seed, long events, int ended, long restarts, String fault, List<String> trace) {}

  private record Event(long at, long number, Runnable what) {}

  final FleetConfig shape;
  final SplittableRandom random;
  final List<FleetNode> nodes = new ArrayList<>();
  final Map<NodeName, FleetNode> byName = new LinkedHashMap<>();
  final FleetNetwork network;
  private final FleetInvariants check = new FleetInvariants(this);
  private final PriorityQueue<Event> queue =
      new PriorityQueue<>(
          (a, b) -> a.at != b.at ? Long.compare(a.at, b.at) : Long.compare(a.number, b.number));
  private final ArrayList<String> trace = new ArrayList<>();
  private long number;
  private long time = 1_000_000;
  private long events;
  private int submitted;

  private Fleet(FleetConfig shape, long seed) {
    this.shape = shape;
    random = new SplittableRandom(seed);
    network = new FleetNetwork(random.split());
    for (int i = 0; i < shape.nodes(); i++) {
      addNode(i);
    }
  }

  public static Result run(FleetConfig shape, long seed) {
    Fleet fleet = new Fleet(shape, seed);
    String fault = null;
    try {
      fleet.live();
    } catch (InvariantViolation broken) {
      fault = broken.getMessage();
    }
    int ended = 0;
    long restarts = 0;
    for (FleetNode node : fleet.homes()) {
      for (Job job : node.home.books().jobs()) {
        ended += job.isEnded() ? 1 : 0;
      }
      restarts += node.home.restarts();
    }
    List<String> trace = fault == null ? List.of() : List.copyOf(fleet.trace);
    return new Result(seed, fleet.events, ended, restarts, fault, trace);
  }

  private void addNode(int i) {
    NodeName name = NodeName.of("n" + i);
    HostId id = new HostId(name, 1);
    HostMachine guests = new HostMachine(id, settings(), rules(), List.of(), List.of());
    double rate = 1 + (random.nextDouble() * 2 - 1) * DRIFT;
    FleetNode node =
        new FleetNode(name, new HostNode(name, guests), rate, -random.nextLong(1L << 30));
    nodes.add(node);
    byName.put(name, node);
    guests.handle(HostNode.room(shape.slots()), nowAt(name));
    if (i < shape.homes()) {
      node.home = new HomeNode(name);
      node.home.restart(this, id);
    }
  }

  private void live() {
    for (FleetNode node : nodes) {
      every(1_000, node, () -> tickHost(node));
      if (node.home != null) {
        every(500, node, () -> tickHome(node));
      }
    }
    long end = time + shape.upheavalMillis();
    for (int i = 0; i < shape.jobs(); i++) {
      at(random.nextLong(time, end), this::submit);
      at(random.nextLong(time, end), () -> FleetUsers.meddle(this, network.calm()));
    }
    for (FleetNode node : nodes.subList(nodes.size() - shape.joining(), nodes.size())) {
      node.down = true;
      at(random.nextLong(time, end), () -> joins(node));
    }
    int faults = (int) Math.round(shape.nodes() * shape.faultsPerNode());
    FleetFaults upheavals = new FleetFaults(this, end);
    for (int i = 0; i < faults; i++) {
      at(random.nextLong(time, end), upheavals::strike);
    }
    at(end, upheavals::over);
    runUntil(end + 1);
    long patience = time + FAIR_MILLIS;
    while (!isOver()) {
      if (time > patience) {
        throw new InvariantViolation(
            "tasks did not finish after the last fault: " + check.unended());
      }
      runUntil(time + 1_000);
    }
    check.nothingLost();
  }

  private void runUntil(long until) {
    while (!queue.isEmpty() && queue.peek().at <= until) {
      Event next = queue.poll();
      time = next.at;
      events++;
      next.what.run();
    }
    time = Math.max(time, until);
  }

  /** Schedules an action at an absolute time. */
  void at(long when, Runnable what) {
    queue.add(new Event(Math.max(when, time), number++, what));
  }

  /** Schedules an action after a delay. */
  void after(long millis, Runnable what) {
    at(time + millis, what);
  }

  /** Appends an event to the bounded trace that is printed on a violation. */
  void note(String who, Object what) {
    if (trace.size() == TRACE_KEPT) {
      trace.removeFirst();
    }
    trace.add("%,d %s %s".formatted(time, who, what));
  }

  private void every(long millis, FleetNode node, Runnable what) {
    after(
        1 + random.nextLong(millis),
        () -> {
          if (node.acts()) {
            what.run();
          }
          every(millis, node, what);
        });
  }

  // ---- nodes ----

  private void joins(FleetNode node) {
    note(node.name.value(), "joins");
    node.down = false;
  }

  private void tickHost(FleetNode node) {
    take(node, new HostInput.Tick());
    handOverIfReady(node);
  }

  private void tickHome(FleetNode node) {
    order(node, new BooksCommand.Tick());
    for (Job job : List.copyOf(node.home.books().jobs())) {
      if (!job.ready().isEmpty()) {
        place(node, job);
      }
    }
  }

  /** Places a pending task on a random host, whose current state the home may not know. */
  private void place(FleetNode node, Job job) {
    FleetNode target = nodes.get(random.nextInt(nodes.size()));
    if (network.calm() && (target.down || target.host.guests.freeSlots() == 0)) {
      return;
    }
    HostId host = target.host.id();
    note(node.name.value(), "places job " + job.number() + " on " + host);
    order(
        node,
        new BooksCommand.Place(List.of(new Assignment(job.number(), List.of(Run.of(0)), host))));
  }

  /** Passes a command to the node's home, unless the daemon is down or suspended. */
  void order(FleetNode node, BooksCommand command) {
    if (node.acts()) {
      node.home.take(this, List.of(command));
      check.home(node);
    }
  }

  /** Passes an input to the node's host, unless the daemon is down or suspended. */
  void take(FleetNode node, HostInput input) {
    if (node.acts()) {
      node.host.take(input, this);
      touched(node);
    }
  }

  /**
   * Schedules exits, kills and lease checks after any change to a host, and checks the invariants.
   */
  void touched(FleetNode node) {
    long deadline = Long.MAX_VALUE;
    for (ModelWorkload body : node.host.bodies) {
      FleetNode.Started started = new FleetNode.Started(body.id(), body.incarnation());
      if (body.dying()) {
        if (node.killed.add(started)) {
          after(random.nextLong(KILL_MILLIS), () -> isDead(node, started));
        }
        continue;
      }
      deadline = Math.min(deadline, body.deadline());
      if (node.begun.add(started)) {
        long millis = 200 + (long) (-Math.log(1 - random.nextDouble()) * 12_000);
        after(millis, () -> ends(node, started));
      }
    }
    if (deadline < NO_LEASE && node.trueAt(deadline) < node.keeperAt) {
      long look = node.trueAt(deadline);
      node.keeperAt = look;
      at(look, () -> keeper(node, look));
    }
    if (!node.host.inbox.isEmpty()) {
      after(random.nextInt(20), () -> learn(node));
    }
    check.host(node);
  }

  private void keeper(FleetNode node, long look) {
    if (node.keeperAt == look) {
      node.keeperAt = Long.MAX_VALUE;
      node.host.timePasses(this);
      touched(node);
    }
  }

  private void isDead(FleetNode node, FleetNode.Started started) {
    ModelWorkload body = node.host.body(started.id(), started.incarnation());
    if (body != null) {
      node.host.isDead(body, nowAt(node.name));
      touched(node);
    }
  }

  private void learn(FleetNode node) {
    while (node.acts() && !node.host.inbox.isEmpty()) {
      take(node, node.host.inbox.removeFirst());
    }
  }

  private void ends(FleetNode node, FleetNode.Started started) {
    ModelWorkload body = node.host.body(started.id(), started.incarnation());
    if (body == null || body.dying()) {
      return;
    }
    if (body.paused()) {
      after(1_000, () -> ends(node, started));
      return;
    }
    note(node.name.value(), started + " exits");
    node.host.exits(body, random.nextInt(10) == 0 ? 1 : 0, nowAt(node.name));
    touched(node);
  }

  void handOverIfReady(FleetNode node) {
    if (node.acts() && node.host.mayHandOver()) {
      note(node.name.value(), "hands its tasks over to a new daemon");
      node.host.handOver(this);
      if (node.home != null) {
        node.home.restart(this, node.host.id());
        check.home(node);
      }
      touched(node);
    }
  }

  private void submit() {
    FleetNode node = nodes.get(random.nextInt(shape.homes()));
    if (node.acts() && !node.home.isStalled()) {
      submitted++;
      order(node, new BooksCommand.Submit("k" + submitted, FleetUsers.spec(random), false));
    }
  }

  long time() {
    return time;
  }

  List<FleetNode> homes() {
    return nodes.subList(0, shape.homes());
  }

  int submitted() {
    return submitted;
  }

  private boolean isOver() {
    for (FleetNode node : nodes) {
      if (!node.host.guests.all().isEmpty()
          || node.home != null && !node.home.books().jobs().stream().allMatch(Job::isEnded)) {
        return false;
      }
    }
    return true;
  }

  /** Thaws frozen jobs and releases those held after a restore, so that all jobs can finish. */
  void releaseAll() {
    for (FleetNode node : homes()) {
      for (Job job : List.copyOf(node.home.books().jobs())) {
        TaskState element = job.element(0);
        if (element != null && element.frozen() == FrozenBy.HAND) {
          order(node, new BooksCommand.Thaw(job.number(), null));
        }
        if (job.isHeld()) {
          order(node, new BooksCommand.Release(job.number()));
        }
      }
    }
  }

  // ---- the network ----

  @Override
  public void send(NodeName from, NodeName to, WireMessage message) {
    InFlightMessage sent = new InFlightMessage(from, to, message);
    for (long delay : network.delays(from, to)) {
      after(delay, () -> arrives(sent));
    }
  }

  private void arrives(InFlightMessage sent) {
    FleetNode node = byName.get(sent.to());
    if (node.down) {
      return;
    }
    if (node.frozen) {
      node.waiting.add(sent);
      return;
    }
    note(sent.to().value(), sent);
    switch (sent.message()) {
      case Report report -> {
        if (node.home != null) {
          order(node, new BooksCommand.HostReport(report));
        }
      }
      case Orders m -> take(node, new HostInput.OrdersIn(m));
      case Offer m -> take(node, new HostInput.OfferIn(sent.from(), m, null));
      case OfferAnswer m -> take(node, new HostInput.OfferAnswerIn(m));
      case TakeImage m -> take(node, new HostInput.TakeImageIn(sent.from(), m));
      case ImageTaken m -> take(node, new HostInput.ImageTakenIn(m));
      case OfferWithdrawn m -> take(node, new HostInput.OfferWithdrawnIn(m));
      case Object other -> throw new IllegalStateException("unexpected message: " + other);
    }
  }

  /** Resumes a suspended daemon, which first processes its queued events and messages. */
  void thaws(FleetNode node) {
    node.frozen = false;
    learn(node);
    while (node.acts() && !node.waiting.isEmpty()) {
      arrives(node.waiting.removeFirst());
    }
  }

  // ---- ModelEnvironment ----

  @Override
  public ClockReading nowAt(NodeName node) {
    return byName.get(node).nowAt(time);
  }

  @Override
  public boolean has(NodeName node, String blob) {
    return byName.get(node).has(blob);
  }

  @Override
  public HomeNode home(NodeName name) {
    return byName.get(name).home;
  }

  @Override
  public GuestsSettings settings() {
    return new GuestsSettings(
        2_000, 3_000, 6_000, 1_000, 5_000, 2_000, 64, 100, 500, 2, 500, 10_000);
  }

  @Override
  public BooksLimits limits() {
    return new BooksLimits(
        10_000,
        10_000,
        10,
        1_000,
        10,
        10_000,
        10_000,
        1_000,
        5_000,
        50_000,
        500,
        5_000,
        5_000,
        3,
        0,
        0,
        0,
        BooksLimits.USUAL.backup(),
        new BooksLimits.Retry(1_000, 10_000, 2_000),
        new HostCircuitBreaker.Rules(0, 0, 0, 0, 0),
        BooksLimits.StartNow.NOBODY,
        BooksLimits.USUAL.shareHalfLifeMillis(),
        BooksLimits.USUAL.users());
  }

  @Override
  public SafetyRules rules() {
    return shape.rules();
  }

  @Override
  public int slots() {
    return shape.slots();
  }

  @Override
  public long killMillis() {
    return LeaseRules.USUAL.marginMillis();
  }

  /** Returns the guests that are running on the node. */
  static List<Guest> running(FleetNode node) {
    return node.host.guests.all().stream()
        .filter(guest -> guest.phase() == Guest.Phase.RUNNING)
        .toList();
  }
}
