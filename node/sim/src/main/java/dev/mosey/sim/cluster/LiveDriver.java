package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.BalanceInput;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.Candidate;
import dev.mosey.policy.balance.MoveCosts;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.balance.StaticPolicy;
import dev.mosey.policy.gossip.GossipPolicy;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * Schedules with the production policy classes. Each node samples its load and balances every
 * second, gossips every half second, and places its own submissions using its current load table.
 */
final class LiveDriver implements Driver {
  private static final long STEP_MILLIS = 500;
  private static final int PHASES_MAX = 50;

  /** A resource amount that exceeds any request. */
  private static final double PLENTY = 1e9;

  /** A node still counts as reachable until it has been down or partitioned for this long. */
  private static final long SUSPECT_MILLIS = 3_000;

  /** The delay before a task may migrate again after a failed migration. */
  private static final long BACK_OFF_MILLIS = 5_000;

  private static final int MOVES_UNDER_WAY = 8;

  private BalancePolicy policy;
  private final Settings settings;
  private final Tunes tunes;
  private final RandomGenerator random;
  private final GossipPolicy gossip;
  private final long reportAgeMax;
  private final long residency;
  private SimulatedCluster world;
  private SimulatedPlacement placer;
  private boolean calm;
  private boolean over;
  private SimulatedNode[] brains;
  private List<NodeName> names;
  private int phases;
  private int windowSize;
  private final Map<Integer, Resources> requests = new HashMap<>();

  /**
   * The parameters of the simulated nodes.
   *
   * @param averageAgeSteps the target mean age of load reports, in gossip steps
   * @param windowMax the maximum number of reports per gossip message
   * @param tableCapacity the maximum number of nodes in a load table
   */
  record Settings(Tunes tunes, double averageAgeSteps, int windowMax, int tableCapacity) {
    static Settings usual(Tunes tunes) {
      return new Settings(tunes, 6, 128, 16_384);
    }
  }

  LiveDriver(BalancePolicy policy, Settings settings, RandomGenerator random) {
    this.policy = policy;
    this.settings = settings;
    this.tunes = settings.tunes();
    this.random = random;
    this.gossip =
        new GossipPolicy(
            settings.averageAgeSteps(), Math.min(8, settings.windowMax()), settings.windowMax());
    this.reportAgeMax = tunes.millis(Tune.REPORT_AGE_MAX);
    this.residency = tunes.millis(Tune.RESIDENCY);
  }

  @Override
  public void begin(SimulatedCluster begun) {
    world = begun;
    placer = new SimulatedPlacement(world, random, this);
    calm = world.scenario.outages().isEmpty() && world.scenario.network().partitions().isEmpty();
    int count = world.machines.length;
    windowSize = gossip.windowSize(count);
    brains = new SimulatedNode[count];
    names = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      names.add(NodeName.of(String.format("n%05d", i)));
      brains[i] = new SimulatedNode(names.get(i), world.machines[i], settings.tableCapacity());
    }
    phases = Math.min(PHASES_MAX, count);
    for (int phase = 0; phase < phases; phase++) {
      world.tickAt(phase * STEP_MILLIS / phases, phase);
    }
    if (count <= settings.tableCapacity() && count <= 2_048) {
      know(count);
    }
  }

  /** Gives every node a report from every other node, as in a long-running cluster. */
  private void know(int count) {
    List<LoadReport> first = new ArrayList<>();
    for (SimulatedNode brain : brains) {
      first.add(report(brain));
    }
    for (int i = 0; i < count; i++) {
      for (LoadReport report : first) {
        brains[i].table.merge(report.aged(1_000), -3_600_000);
        brains[i].table.merge(newer(report), 0);
      }
    }
  }

  private static LoadReport newer(LoadReport report) {
    return new LoadReport(
        report.host(),
        report.seq() + 1,
        500,
        report.load(),
        report.speed(),
        report.cores(),
        report.slots(),
        report.running(),
        report.free(),
        report.memoryTotalMb(),
        report.memoryFreeMb(),
        -1,
        -1,
        -1,
        report.mode(),
        0,
        0,
        0,
        null,
        0);
  }

  private static int number(NodeName name) {
    return Integer.parseInt(name.value(), 1, name.value().length(), 10);
  }

  @Override
  public void tick(int tick) {
    boolean odd = tick >= phases;
    SimulatedNode first = brains[tick % phases];
    if (odd && first.machine.up) {
      // All nodes see about the same cluster-wide load, so one node observes it for all.
      policy = policy.seeing(states(first).values(), world.nowMillis());
    }
    for (int node = tick % phases; node < brains.length; node += phases) {
      SimulatedNode brain = brains[node];
      if (!brain.machine.up) {
        continue;
      }
      if (!odd) {
        brain.sample(world.load(brain.machine));
      }
      tell(brain);
      placer.place(brain);
      if (odd) {
        decide(brain);
      }
    }
    over = over || tick == 0 && nothingLeftToDecide();
    if (!over) {
      world.tickAt(world.nowMillis() + STEP_MILLIS, odd ? tick - phases : tick + phases);
    }
  }

  /**
   * True if no task will be placed or migrated again, so that gossip can stop. That is the case
   * once all tasks have started and either the policy is static, or each task has its own core on
   * identical machines with ample memory.
   */
  private boolean nothingLeftToDecide() {
    if (!calm || !world.allArrived() || world.moving() > 0) {
      return false;
    }
    boolean stays = policy instanceof StaticPolicy;
    double speed = brains[0].machine.spec.speed();
    for (SimulatedNode brain : brains) {
      if (!brain.waiting.isEmpty() || !stays && mayGain(brain.machine, speed)) {
        return false;
      }
    }
    return true;
  }

  private static boolean mayGain(Machine machine, double usualSpeed) {
    return machine.running() > machine.spec.cores()
        || machine.spec.speed() != usualSpeed
        || 2 * machine.memoryMb > machine.spec.memoryMb();
  }

  LoadReport report(SimulatedNode brain) {
    return brain.report(world.load(brain.machine), free(brain.machine));
  }

  BalancePolicy policy() {
    return policy;
  }

  SimulatedNode brain(NodeName name) {
    return brains[number(name)];
  }

  /**
   * Returns the free resources. Cores are shared, and memory is reserved only if tasks declare it.
   */
  private Resources free(Machine machine) {
    long memoryMb = machine.spec.memoryMb() - machine.memoryMb - machine.arrivingMb;
    return Resources.of(PLENTY, world.scenario.memoryTold() ? Math.max(0, memoryMb) : PLENTY);
  }

  /** True if the task fits the host's actual free resources, regardless of gossiped reports. */
  boolean admits(NodeName host, int task) {
    return request(task).fits(free(brain(host).machine));
  }

  private boolean answers(int from, int to) {
    if (calm || from == to) {
      return true;
    }
    long now = world.nowMillis();
    Machine machine = world.machines[to];
    if (!machine.up && now - machine.downSinceMillis > SUSPECT_MILLIS) {
      return false;
    }
    long cut = world.scenario.network().cutSince(from, to, now);
    return cut < 0 || now - cut <= SUSPECT_MILLIS;
  }

  private void tell(SimulatedNode brain) {
    long now = world.nowMillis();
    int self = brain.machine.number;
    brain.table.merge(report(brain), now);
    List<NodeName> alive = new ArrayList<>();
    List<NodeName> suspects = new ArrayList<>();
    if (calm) {
      alive = new PeerList(names, self);
    } else {
      for (int i = 0; i < brains.length; i++) {
        if (i != self) {
          (answers(self, i) ? alive : suspects).add(names.get(i));
        }
      }
    }
    NodeName target = gossip.next(brain.told, alive, suspects, random);
    brain.told = target;
    Network network = world.scenario.network();
    if (target == null || network.loss() > 0 && random.nextDouble() < network.loss()) {
      return;
    }
    int to = number(target);
    if (world.reaches(self, to)) {
      LoadTable table = brains[to].table;
      long arrival = now + network.latencyMillis();
      for (LoadReport report :
          GossipPolicy.windowOf(brain.table, brain.name, arrival, windowSize)) {
        if (!report.host().node().equals(target)) {
          table.merge(report, now);
        }
      }
    }
  }

  /** Returns the advertised states of all reachable nodes, which a home uses for placement. */
  Map<NodeName, NodeState> states(SimulatedNode home) {
    return states(home, false, Long.MAX_VALUE);
  }

  /** Returns the states of this node and all reachable nodes, including in-flight load. */
  private Map<NodeName, NodeState> states(SimulatedNode brain, boolean believed, long ageMax) {
    long now = world.nowMillis();
    int self = brain.machine.number;
    Map<NodeName, NodeState> states = HashMap.newHashMap(Math.min(brain.table.size(), 1_024));
    brain.table.forEach(
        ageMax,
        now,
        (report, known) -> {
          NodeName name = report.host().node();
          if (!name.equals(brain.name) && (calm || answers(self, number(name)))) {
            states.put(name, NodeState.of(report, known));
          }
        });
    states.put(brain.name, self(brain, believed));
    return brain.underway.over(states, now);
  }

  /** Returns the node's own state, with either its advertised load or its local load estimate. */
  private NodeState self(SimulatedNode brain, boolean believed) {
    NodeState own = NodeState.of(report(brain), Long.MAX_VALUE / 2);
    return believed ? own.withLoad(brain.own(world.load(brain.machine))) : own;
  }

  private void decide(SimulatedNode brain) {
    if (brain.machine.running() == 0) {
      return;
    }
    long now = world.nowMillis();
    brain.audit = brain.audit.at(now);
    NodeState self = self(brain, true);
    if (policy.quiet(self, brain.table, Loads.USUAL_DEMAND)) {
      return;
    }
    brain.restUntil.values().removeIf(until -> until <= now);
    List<Candidate> candidates = new ArrayList<>(brain.machine.running());
    for (int place = 0; place < brain.machine.running(); place++) {
      candidates.add(candidate(brain, brain.machine.task(place)));
    }
    Map<NodeName, NodeState> states = states(brain, true, 2 * reportAgeMax);
    NodeState own = states.remove(brain.name);
    BalanceInput situation =
        new BalanceInput(
            own,
            List.copyOf(states.values()),
            candidates,
            MoveCosts.of(tunes, brain.measured),
            Math.max(0, MOVES_UNDER_WAY - brain.leaving),
            false,
            brain.audit.caution());
    BalanceDecision decision = policy.decide(situation, random);
    for (Departure departure : decision.departures()) {
      depart(brain, departure, now);
    }
  }

  private void depart(SimulatedNode brain, Departure departure, long now) {
    int task = (int) departure.id().job() - 1;
    int to = number(departure.target());
    long age = brain.table.get(departure.target(), now).ageMillis();
    world.watch.decided(task, world.residentMillis(task), residency, age, reportAgeMax, now);
    world.recorder.used(age);
    if (admits(departure.target(), task)
        && placer.leavesRoom(self(brains[to], false), departure.request())
        && world.depart(task, to, tunes.number(Tune.COST_SETUP), departure.gainSeconds())) {
      brain.leaving++;
      brain.underway.add(task, departure.target(), departure.request(), now);
    } else {
      brain.restUntil.put(task, now + BACK_OFF_MILLIS);
    }
  }

  private Candidate candidate(SimulatedNode brain, int task) {
    long bytes = (long) world.tasks.memoryMb(task) << 20;
    return new Candidate(
        new ProcessId(brains[world.tasks.home(task)].name, task + 1, ProcessId.SINGLE),
        request(task),
        world.residentMillis(task),
        world.isFirst(task),
        bytes,
        bytes,
        MoveMode.CHECKPOINT,
        false,
        true,
        brain.restUntil.containsKey(task),
        List.of(),
        List.of());
  }

  Resources request(int task) {
    return requests.computeIfAbsent(
        world.tasks.memoryMb(task),
        memoryMb -> SimulatedNode.request(memoryMb, world.scenario.memoryTold()));
  }

  @Override
  public void arrived(int task) {
    SimulatedNode home = brains[world.tasks.home(task)];
    home.waiting.add(task);
    if (home.machine.up && home.waiting.size() == 1) {
      placer.place(home);
    }
  }

  @Override
  public void ended(Machine machine) {
    placer.invite(brains[machine.number]);
  }

  @Override
  public void moved(int task, int from, int to, boolean failed) {
    brains[from].leaving--;
    if (failed) {
      brains[from].underway.remove(task);
      brains[from].restUntil.put(task, world.nowMillis() + BACK_OFF_MILLIS);
    }
  }

  @Override
  public void turned(Machine machine) {
    SimulatedNode brain = brains[machine.number];
    brain.forget();
    brain.leaving = 0;
  }

  @Override
  public void judged(int from, double predictedSeconds, double realisedSeconds) {
    brains[from].audit =
        brains[from].audit.judged(predictedSeconds, realisedSeconds, world.nowMillis());
  }
}
