package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceInput;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.Candidate;
import dev.mosey.policy.balance.MoveCosts;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.StaticPolicy;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Schedules with the production policy classes. Each node samples its load and balances every
 * second, gossips every half second, and places its own submissions using its current load table.
 */
final class LiveDriver implements Driver, StepClock.Listener {
  /** The age of the load reports after skipped time, and the shortest time worth catching up on. */
  static final long CATCH_UP_MILLIS = 1_000;

  private static final int PHASES_MAX = 50;

  /** A resource amount that exceeds any request. */
  private static final double UNLIMITED = 1e9;

  /** A node still counts as reachable until it has been down or partitioned for this long. */
  private static final long SUSPECT_MILLIS = 3_000;

  /** The delay before a task may migrate again after a failed migration. */
  private static final long BACK_OFF_MILLIS = 5_000;

  private static final int CACHED_RESOURCES_MAX = 4_096;
  private static final int CONCURRENT_MIGRATIONS_MAX = 8;

  private BalancePolicy policy;
  private final Settings settings;
  private final boolean skipsIdleTime;
  private final Tunes tunes;
  final RandomGenerator random;
  private final GossipPolicy gossip;
  private final long reportAgeMax;
  private final long residencyMillis;
  private SimulatedCluster cluster;
  private SchedulerNetwork schedulers;
  private long gossipedAtMillis;
  private boolean isFaultFree;
  private StepClock clock;
  private SimulatedNode[] nodes;
  private List<NodeName> names;
  private int phases;
  private int windowSize;
  private final Map<Amounts, Resources> resourcesCache = new HashMap<>();
  private final Map<Resources, JobSpec> specCache = new HashMap<>();

  private record Amounts(double cores, double memoryMb) {}

  /**
   * The parameters of the simulated nodes.
   *
   * @param averageAgeSteps the target mean age of load reports, in gossip steps
   * @param windowMax the maximum number of reports per gossip message
   * @param tableCapacity the maximum number of nodes in a load table
   */
  record Settings(Tunes tunes, double averageAgeSteps, int windowMax, int tableCapacity) {
    static Settings defaults(Tunes tunes) {
      return new Settings(
          tunes, /* averageAgeSteps= */ 6, /* windowMax= */ 128, /* tableCapacity= */ 16_384);
    }
  }

  LiveDriver(
      BalancePolicy policy, Settings settings, boolean skipsIdleTime, RandomGenerator random) {
    this.skipsIdleTime = skipsIdleTime;
    this.policy = policy;
    this.settings = settings;
    this.tunes = settings.tunes();
    this.random = random;
    this.gossip =
        new GossipPolicy(
            settings.averageAgeSteps(), Math.min(8, settings.windowMax()), settings.windowMax());
    this.reportAgeMax = tunes.millis(Tune.REPORT_AGE_MAX);
    this.residencyMillis = tunes.millis(Tune.RESIDENCY);
  }

  @Override
  public void initialize(SimulatedCluster simulatedCluster) {
    cluster = simulatedCluster;
    isFaultFree =
        cluster.scenario.outages().isEmpty() && cluster.scenario.network().partitions().isEmpty();
    int count = cluster.machines.length;
    windowSize = gossip.windowSize(count);
    nodes = new SimulatedNode[count];
    names = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      names.add(NodeName.of(String.format("n%05d", i)));
      SimulatedHome home =
          cluster.tasks.isBatch()
              ? new BatchHome(names.get(i), cluster)
              : new FifoHome(names.get(i), cluster.tasks, this::specOf);
      nodes[i] =
          new SimulatedNode(names.get(i), cluster.machines[i], home, settings.tableCapacity());
    }
    phases = Math.min(PHASES_MAX, count);
    schedulers = new SchedulerNetwork(cluster, this, new HashSet<>(names));
    clock = new StepClock(cluster, phases, skipsIdleTime, this);
    clock.start();
    if (count <= settings.tableCapacity() && count <= 2_048) {
      seedLoadTables();
    }
    for (SimulatedNode node : nodes) {
      node.scheduler = new SimulatedScheduler(node, cluster, this, schedulers);
    }
    schedulers.deliver();
  }

  private JobSpec specOf(int task) {
    if (specCache.size() > CACHED_RESOURCES_MAX) {
      specCache.clear();
    }
    return specCache.computeIfAbsent(
        request(task),
        request ->
            PlainJob.of(
                "true",
                request,
                0,
                SimulatedCluster.LEASE_MILLIS,
                MoveMode.CHECKPOINT,
                NodeLoss.RESTART));
  }

  /** Gives every node a report from every other node, as in a long-running cluster. */
  private void seedLoadTables() {
    for (SimulatedNode sender : nodes) {
      LoadReport first = report(sender).aged(1_000);
      LoadReport latest = sender.peekNextReport(freeResources(sender.machine)).aged(500);
      for (SimulatedNode receiver : nodes) {
        receiver.table.merge(first, -3_600_000);
        receiver.table.merge(latest, 0);
      }
    }
  }

  private static int indexOf(NodeName name) {
    return Integer.parseInt(name.value(), 1, name.value().length(), 10);
  }

  @Override
  public void onStep(int phase, boolean isBalanceStep) {
    gossipedAtMillis = cluster.nowMillis();
    SimulatedNode observer = nodes[phase];
    if (isBalanceStep && observer.machine.isUp) {
      // All nodes see about the same cluster-wide load, so one node observes it for all.
      policy =
          policy.observe(
              observer.view().placementStates(cluster.nowMillis()).values(), cluster.nowMillis());
    }
    for (int i = phase; i < nodes.length; i += phases) {
      SimulatedNode node = nodes[i];
      if (!node.machine.isUp) {
        continue;
      }
      if (!isBalanceStep) {
        node.sample(cluster.load(node.machine), cluster.nowMillis());
      }
      sendGossip(node);
      schedulers.onLoadsChanged();
      node.scheduler.refreshIfDue();
      if (isBalanceStep) {
        balance(node);
      }
    }
  }

  /** Called after a task has arrived, started, migrated or finished. */
  void onActivity() {
    if (cluster.tasks.isBatch() && !clock.isRunning()) {
      // Real nodes also observe the tasks that run during skipped steps.
      policy =
          policy.observe(Stream.of(nodes).map(this::currentState).toList(), cluster.nowMillis());
    }
    clock.onActivity();
  }

  /** Replaces the skipped gossip with a recent report from every node, and renews the offers. */
  @Override
  public void onResume() {
    gossipedAtMillis = cluster.nowMillis();
    for (SimulatedNode sender : nodes) {
      LoadReport latest = report(sender).aged(CATCH_UP_MILLIS);
      for (SimulatedNode receiver : nodes) {
        receiver.table.merge(latest, cluster.nowMillis());
      }
    }
    schedulers.onLoadsChanged();
    Stream.of(nodes).forEach(node -> node.scheduler.refreshIfDue());
  }

  /** Brings the nodes up to date before they place a task after skipped time. */
  void catchUp() {
    if (!clock.isRunning()
        && cluster.checker.pendingCount() > 0
        && cluster.nowMillis() - gossipedAtMillis >= CATCH_UP_MILLIS) {
      onResume();
      schedulers.deliver();
    }
  }

  @Override
  public boolean needsSteps() {
    boolean migrates = !(policy instanceof StaticPolicy);
    if (skipsIdleTime && cluster.tasks.isBatch()) {
      return migrates
          && Stream.of(cluster.machines)
              .anyMatch(machine -> MigrationFilter.mayMigrateNow(cluster, machine));
    }
    return !isFaultFree
        || !skipsIdleTime && !cluster.allArrived()
        || cluster.checker.pendingCount() > 0
        || cluster.migratingCount() > 0
        || migrates && MigrationFilter.mayEverMigrate(cluster);
  }

  LoadReport report(SimulatedNode node) {
    if (!clock.isRunning()) {
      node.catchUp(cluster.load(node.machine), cluster.nowMillis());
    }
    return node.report(cluster.load(node.machine), freeResources(node.machine));
  }

  BalancePolicy policy() {
    return policy;
  }

  boolean skipsIdleTime() {
    return skipsIdleTime;
  }

  private NodeState currentState(SimulatedNode node) {
    return selfState(node, /* useLocalLoad= */ false);
  }

  SimulatedNode node(NodeName name) {
    return nodes[indexOf(name)];
  }

  /**
   * Returns the free resources. Only batch tasks reserve cores, and only declared memory is
   * reserved.
   */
  Resources freeResources(Machine machine) {
    return resources(
        cluster.tasks.isBatch() ? machine.freeCores() : UNLIMITED,
        cluster.scenario.isMemoryDeclared() ? Math.max(0, machine.freeMb()) : UNLIMITED);
  }

  private Resources resources(double cores, double memoryMb) {
    if (resourcesCache.size() > CACHED_RESOURCES_MAX) {
      resourcesCache.clear();
    }
    return resourcesCache.computeIfAbsent(
        new Amounts(cores, memoryMb), _ -> Resources.of(cores, memoryMb));
  }

  /** True if the task fits the host's actual free resources, regardless of gossiped reports. */
  boolean canAdmit(NodeName host, int task) {
    return request(task).fits(freeResources(node(host).machine));
  }

  private boolean appearsReachable(int from, int to) {
    if (isFaultFree || from == to) {
      return true;
    }
    long now = cluster.nowMillis();
    Machine machine = cluster.machines[to];
    if (!machine.isUp && now - machine.downSinceMillis > SUSPECT_MILLIS) {
      return false;
    }
    long partitionedSince = cluster.scenario.network().partitionedSince(from, to, now);
    return partitionedSince < 0 || now - partitionedSince <= SUSPECT_MILLIS;
  }

  private void sendGossip(SimulatedNode node) {
    long now = cluster.nowMillis();
    int self = node.machine.number;
    node.table.merge(report(node), now);
    List<NodeName> livePeers = new ArrayList<>();
    List<NodeName> suspects = new ArrayList<>();
    if (isFaultFree) {
      livePeers = new PeerList(names, self);
    } else {
      for (int i = 0; i < nodes.length; i++) {
        if (i != self) {
          (appearsReachable(self, i) ? livePeers : suspects).add(names.get(i));
        }
      }
    }
    node.scheduler.setUnreachable(Set.copyOf(suspects));
    NodeName target = gossip.nextRecipient(node.lastGossipTarget, livePeers, suspects, random);
    node.lastGossipTarget = target;
    Network network = cluster.scenario.network();
    if (target == null || network.lossRate() > 0 && random.nextDouble() < network.lossRate()) {
      return;
    }
    int to = indexOf(target);
    if (cluster.canReach(self, to)) {
      LoadTable table = nodes[to].table;
      long arrival = now + network.latencyMillis();
      for (LoadReport report : GossipPolicy.windowOf(node.table, node.name, arrival, windowSize)) {
        if (!report.host().node().equals(target)) {
          table.merge(report, now);
        }
      }
    }
  }

  /** Returns the node's own state, with either its advertised load or its local load estimate. */
  private NodeState selfState(SimulatedNode node, boolean useLocalLoad) {
    NodeState localState =
        NodeState.of(report(node), Long.MAX_VALUE / 2).withTotalResources(node.totalResources);
    return useLocalLoad
        ? localState.withLoad(node.localLoad(cluster.load(node.machine)))
        : localState;
  }

  private void balance(SimulatedNode node) {
    if (node.machine.runningCount() == 0
        || skipsIdleTime
            && cluster.tasks.isBatch()
            && !MigrationFilter.mayMigrateNow(cluster, node.machine)) {
      return;
    }
    long now = cluster.nowMillis();
    node.audit = node.audit.decay(now);
    NodeState self = selfState(node, /* useLocalLoad= */ true);
    if (policy.canSkipRound(self, node.table, Loads.DEFAULT_DEMAND)) {
      return;
    }
    node.backoffDeadlines.values().removeIf(deadline -> deadline <= now);
    List<Candidate> candidates = new ArrayList<>(node.machine.runningCount());
    for (int i = 0; i < node.machine.runningCount(); i++) {
      candidates.add(candidate(node, node.machine.taskAt(i)));
    }
    Map<NodeName, NodeState> states = node.view().migrationStates(now);
    NodeState localState = states.remove(node.name);
    BalanceInput input =
        new BalanceInput(
            localState,
            List.copyOf(states.values()),
            candidates,
            MoveCosts.of(tunes, node.measuredBandwidths),
            Math.max(0, CONCURRENT_MIGRATIONS_MAX - node.outgoingCount),
            /* migrationDisabled= */ false,
            node.audit.marginFactor());
    BalanceDecision decision = policy.decide(input, random);
    for (Departure departure : decision.departures()) {
      startMigration(node, departure, states.get(departure.target()).ageMillis(), now);
    }
  }

  private void startMigration(SimulatedNode node, Departure departure, long age, long now) {
    int task = (int) departure.id().job() - 1;
    int to = indexOf(departure.target());

    cluster.checker.checkDecision(
        task, cluster.residentMillis(task), residencyMillis, age, reportAgeMax, now);
    cluster.recorder.recordReportAge(age);
    if (canAdmit(departure.target(), task)
        && nodes[to].scheduler.canBackfill(task)
        && cluster.startMigration(
            task, to, tunes.number(Tune.COST_SETUP), departure.gainSeconds())) {
      node.outgoingCount++;
      node.view().inFlight().add(task, departure, now);
      for (SimulatedNode end : List.of(node, nodes[to])) {
        end.migratingTasks.add(task);
        end.scheduler.publishGuests();
      }
      schedulers.onLoadsChanged();
    } else {
      node.backoffDeadlines.put(task, now + BACK_OFF_MILLIS);
    }
  }

  private Candidate candidate(SimulatedNode node, int task) {
    long bytes = (long) cluster.tasks.memoryMb(task) << 20;
    return new Candidate(
        idOf(task),
        request(task),
        cluster.residentMillis(task),
        cluster.isFirstAttempt(task),
        bytes,
        bytes,
        cluster.tasks.isMultiNode(task) ? MoveMode.NEVER : MoveMode.CHECKPOINT,
        /* locked= */ false,
        /* settled= */ true,
        node.backoffDeadlines.containsKey(task),
        Eligibility.ANY_NODE,
        cluster.usage(task).busyCores(),
        bytes,
        cluster.usage(task).demand(request(task)),
        cluster.tasks.program(task).isForced(),
        Candidate.NEVER_ONE_WAY,
        /* writeRate= */ null);
  }

  Resources request(int task) {
    return resources(
        cluster.tasks.isBatch() ? cluster.tasks.cores(task) : 0,
        cluster.scenario.isMemoryDeclared() ? cluster.tasks.memoryMb(task) : 0);
  }

  SimulatedNode homeOf(int task) {
    return nodes[cluster.tasks.home(task)];
  }

  ProcessId idOf(int task) {
    return new ProcessId(homeOf(task).name, task + 1, ProcessId.SINGLE);
  }

  @Override
  public void onTaskArrived(int task) {
    catchUp();
    homeOf(task).home.add(task, request(task));
    homeOf(task).scheduler.publishQueue();
    schedulers.onTasksChanged();
  }

  @Override
  public void onTaskFinished(int task, Machine machine) {
    catchUp();
    SimulatedNode home = homeOf(task);
    home.home.recordFinish(task);
    nodes[machine.number].scheduler.publishGuests();
    if (cluster.tasks.isBatch()) {
      home.scheduler.publishQueue();
    }
    schedulers.onTasksChanged();
  }

  @Override
  public void onMigrationFinished(int task, int from, int to, boolean failed) {
    nodes[from].outgoingCount--;
    releaseFinishedMigrations(nodes[from]);
    releaseFinishedMigrations(nodes[to]);
    if (failed) {
      nodes[from].view().inFlight().remove(task);
      nodes[from].backoffDeadlines.put(task, cluster.nowMillis() + BACK_OFF_MILLIS);
    }
  }

  private void releaseFinishedMigrations(SimulatedNode node) {
    if (node.migratingTasks.removeIf(task -> !cluster.isMigrating(task))) {
      node.scheduler.publishGuests();
      schedulers.onTasksChanged();
    }
  }

  @Override
  public void onMachineStateChanged(Machine machine) {
    Stream.of(nodes).forEach(this::releaseFinishedMigrations);
    SimulatedNode node = nodes[machine.number];
    node.reset();
    node.outgoingCount = 0;
    node.scheduler = new SimulatedScheduler(node, cluster, this, schedulers);
  }

  @Override
  public void onMigrationEvaluated(int from, double predictedSeconds, double realisedSeconds) {
    nodes[from].audit =
        nodes[from].audit.withSample(predictedSeconds, realisedSeconds, cluster.nowMillis());
  }
}
