package dev.mosey.sim.explore;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.CircuitBreakerSettings;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.function.Supplier;

/**
 * A deterministic simulation of the whole protocol, using the production state machines of many
 * homes and hosts with drifting clocks. The network delays, duplicates, reorders and drops
 * messages. Machines join, crash, hang, are partitioned and restore old backups, all drawn from the
 * seed.
 *
 * <p>Whereas {@code Explorer} tries every order of a few events, this class runs long histories on
 * many nodes. After each event it checks the affected nodes: running tasks match the job records,
 * no task runs twice, no attempt number is reused, and no task finishes twice. Once the faults
 * stop, every task must finish and be cleaned up by its host.
 */
public final class Fleet implements ModelEnvironment {
  /** Keeps any two clock rates within the one percent that the protocol tolerates. */
  private static final double CLOCK_DRIFT_MAX = 0.0045;

  private static final long COMPLETION_TIMEOUT_MILLIS = 600_000;
  private static final int TRACE_LINES_MAX = 60;

  /** Larger clusters run without witnesses, because their peer tables need quadratic memory. */
  private static final int PEER_TABLE_NODES_MAX = 500;

  /** The maximum time that a kill takes. Homes wait slightly longer, as in production. */
  private static final long KILL_MILLIS = 200;

  /** A deadline this late means no lease, as for a task that runs on its home node. */
  private static final long NO_LEASE = Long.MAX_VALUE / 8;

  /**
   * The outcome of one seed.
   *
   * @param events the number of simulated events
   * @param finishedJobs the number of finished jobs
   * @param restarts the number of restarts and migrations in the job records
   * @param violation the violated invariant, or null
   * @param trace the last events before the violation
   */
  public record Result(
      long seed,
      long events,
      int finishedJobs,
      long restarts,
      String violation,
      List<String> trace) {}

  private record Event(long dueMillis, long sequence, Runnable action) {}

  final FleetConfig config;
  final SplittableRandom random;
  final List<FleetNode> nodes = new ArrayList<>();
  final Map<NodeName, FleetNode> nodesByName = new LinkedHashMap<>();
  final FleetNetwork network;
  private final FleetInvariants invariants = new FleetInvariants(this);
  private final PriorityQueue<Event> queue =
      new PriorityQueue<>((a, b) ->
          a.dueMillis != b.dueMillis
              ? Long.compare(a.dueMillis, b.dueMillis)
              : Long.compare(a.sequence, b.sequence));
  private final Deque<Supplier<String>> trace = new ArrayDeque<>();
  private long nextSequence;
  private long time = 1_000_000;
  private long events;
  private int submittedCount;

  private Fleet(FleetConfig config, long seed) {
    this.config = config;
    random = new SplittableRandom(seed);
    network = new FleetNetwork(random.split());
    for (int i = 0; i < config.nodes(); i++) {
      addNode(i);
    }
    for (FleetNode node : homes()) {
      node.home = new HomeNode(node.name);
      node.home.restart(this, node.host.id());
    }
  }

  public static Result run(FleetConfig config, long seed) {
    Fleet fleet = new Fleet(config, seed);
    String violation = null;
    try {
      fleet.simulate();
    } catch (InvariantViolation e) {
      violation = e.getMessage();
    }
    int finishedJobs = 0;
    long restarts = 0;
    for (FleetNode node : fleet.homes()) {
      for (Job job : node.home.books().jobs()) {
        finishedJobs += job.isEnded() ? 1 : 0;
      }
      restarts += node.home.countRestarts();
    }
    List<String> trace =
        violation == null ? List.of() : fleet.trace.stream().map(Supplier::get).toList();
    return new Result(seed, fleet.events, finishedJobs, restarts, violation, trace);
  }

  private void addNode(int i) {
    NodeName name = NodeName.of("n" + i);
    HostId id = new HostId(name, 1);
    HostMachine hostMachine = new HostMachine(id, settings(), rules(), List.of(), List.of());
    double clockRate = 1 + (random.nextDouble() * 2 - 1) * CLOCK_DRIFT_MAX;
    FleetNode node =
        new FleetNode(name, new HostNode(name, hostMachine), clockRate, -random.nextLong(1L << 30));
    nodes.add(node);
    nodesByName.put(name, node);
    hostMachine.handle(HostNode.capacityInput(config.slots()), nowAt(name));
  }

  private void simulate() {
    for (FleetNode node : nodes) {
      scheduleRepeating(1_000, node, () -> tickHost(node));
      if (node.home != null) {
        scheduleRepeating(500, node, () -> tickHome(node));
      }
    }
    long faultPhaseEnd = time + config.faultPhaseMillis();
    for (int i = 0; i < config.jobs(); i++) {
      scheduleAt(random.nextLong(time, faultPhaseEnd), this::submit);
      scheduleAt(
          random.nextLong(time, faultPhaseEnd),
          () -> FleetUsers.issueRandomRequest(this, network.isReliable()));
    }
    for (FleetNode node : nodes.subList(nodes.size() - config.lateJoiners(), nodes.size())) {
      node.daemon = node.daemon.stop();
      scheduleAt(random.nextLong(time, faultPhaseEnd), () -> join(node));
    }
    int faultCount = (int) Math.round(config.nodes() * config.faultsPerNode());
    FleetFaults faultInjector = new FleetFaults(this, faultPhaseEnd);
    for (int i = 0; i < faultCount; i++) {
      scheduleAt(random.nextLong(time, faultPhaseEnd), faultInjector::injectRandomFault);
    }
    scheduleAt(faultPhaseEnd, faultInjector::repairAll);
    runUntil(faultPhaseEnd + 1);
    long deadline = time + COMPLETION_TIMEOUT_MILLIS;
    while (!isFinished()) {
      if (time > deadline) {
        throw new InvariantViolation(
            "tasks did not finish after the last fault: " + invariants.describeUnfinished());
      }
      runUntil(time + 1_000);
    }
    invariants.checkNoJobLost();
  }

  private void runUntil(long endMillis) {
    while (!queue.isEmpty() && queue.peek().dueMillis <= endMillis) {
      Event event = queue.poll();
      time = event.dueMillis;
      events++;
      event.action.run();
    }
    time = Math.max(time, endMillis);
  }

  /** Schedules an action at an absolute time. */
  void scheduleAt(long dueMillis, Runnable action) {
    queue.add(new Event(Math.max(dueMillis, time), nextSequence++, action));
  }

  /** Schedules an action after a delay. */
  void scheduleAfter(long millis, Runnable action) {
    scheduleAt(time + millis, action);
  }

  /** Appends an immutable event to the bounded trace, which is formatted only on a violation. */
  void recordTrace(String actor, Object event) {
    if (trace.size() == TRACE_LINES_MAX) {
      trace.removeFirst();
    }
    long atMillis = time;
    trace.add(() -> "%,d %s %s".formatted(atMillis, actor, event));
  }

  private void scheduleRepeating(long intervalMillisMax, FleetNode node, Runnable action) {
    scheduleAfter(
        1 + random.nextLong(intervalMillisMax),
        () -> {
          if (node.isActive()) {
            action.run();
          }
          scheduleRepeating(intervalMillisMax, node, action);
        });
  }

  // ---- nodes ----

  private void join(FleetNode node) {
    recordTrace(node.name.value(), "joins");
    node.daemon = node.daemon.start();
  }

  private void tickHost(FleetNode node) {
    deliverToHost(node, new HostInput.Tick());
    handOverIfReady(node);
  }

  private void tickHome(FleetNode node) {
    deliverToHome(node, new BooksCommand.Tick());
    for (Job job : List.copyOf(node.home.books().jobs())) {
      if (!job.ready().isEmpty()) {
        place(node, job);
      }
    }
  }

  /** Places a pending task on a random host, whose current state the home may not know. */
  private void place(FleetNode node, Job job) {
    FleetNode target = nodes.get(random.nextInt(nodes.size()));
    if (network.isReliable() && (target.isDown() || target.host.hostMachine.freeSlots() == 0)) {
      return;
    }
    HostId host = target.host.id();
    recordTrace(node.name.value(), "places job " + job.number() + " on " + host);
    deliverToHome(
        node,
        new BooksCommand.Place(List.of(new Assignment(job.number(), List.of(Run.of(0)), host))));
  }

  /** Passes a command to the node's home, unless the daemon is down or suspended. */
  void deliverToHome(FleetNode node, BooksCommand command) {
    if (node.isActive()) {
      node.home.handle(this, List.of(command));
      invariants.checkHome(node);
    }
  }

  /** Passes an input to the node's host, unless the daemon is down or suspended. */
  void deliverToHost(FleetNode node, HostInput input) {
    if (node.isActive()) {
      node.host.handle(input, this);
      onHostChanged(node);
    }
  }

  /**
   * Schedules exits, kills and lease checks after any change to a host, and checks the invariants.
   */
  void onHostChanged(FleetNode node) {
    long deadline = Long.MAX_VALUE;
    for (ModelWorkload workload : node.host.workloads) {
      FleetNode.WorkloadId workloadId =
          new FleetNode.WorkloadId(workload.id(), workload.incarnation());
      if (workload.isDying()) {
        if (node.scheduledKills.add(workloadId)) {
          scheduleAfter(random.nextLong(KILL_MILLIS), () -> completeKill(node, workloadId));
        }
        continue;
      }
      if (!workload.isSuspended()) {
        deadline = Math.min(deadline, workload.deadline());
      }
      if (node.scheduledExits.add(workloadId)) {
        long millis = 200 + (long) (-Math.log(1 - random.nextDouble()) * 12_000);
        scheduleAfter(millis, () -> exitWorkload(node, workloadId));
      }
    }
    if (deadline < NO_LEASE && node.toTrueTime(deadline) < node.nextLeaseCheckAt) {
      long checkAt = node.toTrueTime(deadline);
      node.nextLeaseCheckAt = checkAt;
      scheduleAt(checkAt, () -> checkLeases(node, checkAt));
    }
    if (!node.host.keeperEvents.isEmpty()) {
      scheduleAfter(random.nextInt(20), () -> processKeeperEvents(node));
    }
    invariants.checkHost(node);
  }

  private void checkLeases(FleetNode node, long checkAt) {
    if (node.nextLeaseCheckAt == checkAt) {
      node.nextLeaseCheckAt = Long.MAX_VALUE;
      node.host.expireLeases(this);
      onHostChanged(node);
    }
  }

  private void completeKill(FleetNode node, FleetNode.WorkloadId workloadId) {
    ModelWorkload workload = node.host.findWorkload(workloadId.id(), workloadId.incarnation());
    if (workload != null) {
      node.host.completeKill(workload, nowAt(node.name));
      onHostChanged(node);
    }
  }

  private void processKeeperEvents(FleetNode node) {
    while (node.isActive() && !node.host.keeperEvents.isEmpty()) {
      deliverToHost(node, node.host.keeperEvents.removeFirst());
    }
  }

  private void exitWorkload(FleetNode node, FleetNode.WorkloadId workloadId) {
    ModelWorkload workload = node.host.findWorkload(workloadId.id(), workloadId.incarnation());
    if (workload == null || workload.isDying()) {
      return;
    }
    if (!workload.isExecuting()) {
      scheduleAfter(1_000, () -> exitWorkload(node, workloadId));
      return;
    }
    recordTrace(node.name.value(), workloadId + " exits");
    node.host.exitWorkload(workload, random.nextInt(10) == 0 ? 1 : 0, nowAt(node.name));
    onHostChanged(node);
  }

  void handOverIfReady(FleetNode node) {
    if (node.isActive() && node.host.canHandOver()) {
      recordTrace(node.name.value(), "hands its tasks over to a new daemon");
      node.host.handOver(this);
      if (node.home != null) {
        node.home.restart(this, node.host.id());
        invariants.checkHome(node);
      }
      onHostChanged(node);
    }
  }

  private void submit() {
    FleetNode node = nodes.get(random.nextInt(config.homes()));
    if (node.isActive() && !node.home.isStalled()) {
      submittedCount++;
      deliverToHome(
          node,
          new BooksCommand.Submit("k" + submittedCount, FleetUsers.randomSpec(random), false));
    }
  }

  long time() {
    return time;
  }

  List<FleetNode> homes() {
    return nodes.subList(0, config.homes());
  }

  int submittedCount() {
    return submittedCount;
  }

  private boolean isFinished() {
    for (FleetNode node : nodes) {
      if (!node.host.hostMachine.allGuests().isEmpty()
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
        TaskState task = job.taskState(0);
        if (task != null && task.frozen() == FrozenBy.HAND) {
          deliverToHome(node, new BooksCommand.Thaw(job.number(), null));
        }
        if (job.isHeld()) {
          deliverToHome(node, new BooksCommand.Release(job.number()));
        }
      }
    }
  }

  // ---- the network ----

  @Override
  public void send(NodeName from, NodeName to, WireMessage message) {
    InFlightMessage envelope = new InFlightMessage(from, to, message);
    for (long delay : network.delays(from, to)) {
      scheduleAfter(delay, () -> deliver(envelope));
    }
  }

  private void deliver(InFlightMessage envelope) {
    FleetNode node = nodesByName.get(envelope.to());
    if (node.isDown()) {
      return;
    }
    if (node.isSuspended()) {
      node.queuedMessages.add(envelope);
      return;
    }
    recordTrace(envelope.to().value(), envelope);
    if (!envelope.isForHome()) {
      deliverToHost(node, envelope.toHostInput());
    } else if (node.home != null) {
      node.home.receive(envelope, this);
      invariants.checkHome(node);
    }
  }

  /** Resumes a suspended daemon, which first processes its queued events and messages. */
  void resumeDaemon(FleetNode node) {
    node.daemon = node.daemon.resume();
    processKeeperEvents(node);
    while (node.isActive() && !node.queuedMessages.isEmpty()) {
      deliver(node.queuedMessages.removeFirst());
    }
  }

  // ---- ModelEnvironment ----

  @Override
  public ClockReading nowAt(NodeName node) {
    return nodesByName.get(node).nowAt(time);
  }

  @Override
  public boolean hasImage(NodeName node, String blob) {
    return nodesByName.get(node).hasImage(blob);
  }

  @Override
  public HomeNode home(NodeName name) {
    return nodesByName.get(name).home;
  }

  @Override
  public PeerTable peersOf(NodeName home) {
    return config.nodes() > PEER_TABLE_NODES_MAX
        ? PeerTable.EMPTY
        : ModelEnvironment.separateMachines(home, nodesByName.keySet());
  }

  @Override
  public HostPolicySettings settings() {
    return new HostPolicySettings(
        /* offerTimeoutMillis= */ 2_000,
        /* transferTimeoutMillis= */ 3_000,
        /* reservationMillis= */ 6_000,
        /* reportIntervalMillis= */ 1_000,
        /* lingerMillis= */ 5_000,
        /* checkpointMarginMillis= */ 2_000,
        /* sendTimesMax= */ 64,
        /* reportGuestsMax= */ 100,
        /* prefetchMillis= */ 500,
        /* prefetchMax= */ 2,
        /* prefetchTimeoutMillis= */ 500,
        /* batchMax= */ 0,
        /* baseAgeMillis= */ 10_000);
  }

  @Override
  public BooksLimits limits() {
    return new BooksLimits(
        /* jobsMax= */ 10_000,
        /* tasksMax= */ 10_000,
        /* arrayMax= */ 10,
        /* commandBytesMax= */ 1_000,
        /* dependenciesMax= */ 10,
        /* idempotencyKeysMax= */ 10_000,
        /* leaseMillisDefault= */ 10_000,
        /* leaseMillisMin= */ 1_000,
        /* reportTimeoutMillis= */ 5_000,
        /* ordersBytesMax= */ 50_000,
        /* renewMillis= */ 500,
        /* refusalMillis= */ 5_000,
        /* orderResendMillis= */ 5_000,
        /* fetchAttempts= */ 3,
        /* poisonAfter= */ 0,
        /* poisonWindowMillis= */ 0,
        /* poisonCorrelationMillis= */ 0,
        BooksLimits.DEFAULTS.backupGap(),
        new BooksLimits.Retry(
            /* backoffMillis= */ 1_000,
            /* backoffMaxMillis= */ 10_000,
            /* avoidNodeMillis= */ 2_000),
        CircuitBreakerSettings.DISABLED,
        BooksLimits.StartNow.DISABLED,
        BooksLimits.DEFAULTS.shareHalfLifeMillis(),
        BooksLimits.DEFAULTS.users());
  }

  @Override
  public SafetyRules rules() {
    return config.rules();
  }

  @Override
  public int slots() {
    return config.slots();
  }

  @Override
  public long killMillis() {
    return LeaseRules.DEFAULTS.marginMillis();
  }

  /** Returns the guests that are running on the node. */
  static List<Guest> runningGuests(FleetNode node) {
    return node.host.hostMachine.allGuests().stream()
        .filter(guest -> guest.phase() == Guest.Phase.RUNNING)
        .toList();
  }
}
