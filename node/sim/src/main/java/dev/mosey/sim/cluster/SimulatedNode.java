package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.MoveAudit;
import dev.mosey.policy.load.LoadTable;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.load.SmoothedLoads;
import dev.mosey.policy.load.SteadyValue;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** The load monitor and scheduler state of one simulated node. */
final class SimulatedNode {

  /** After this time, the smoothed loads are within 0.1% of a constant load. */
  private static final int CONVERGENCE_SECONDS = 60;

  final NodeName name;
  final Machine machine;
  final Resources totalResources;
  final Map<Integer, Long> backoffDeadlines = new HashMap<>();
  final Map<NodeName, Double> measuredBandwidths = new HashMap<>();

  final SimulatedHome home;

  /** The tasks that are migrating to or from this node. They hold capacity at both ends. */
  final Set<Integer> migratingTasks = new TreeSet<>();

  HostId host;
  SimulatedScheduler scheduler;
  LoadTable table;
  MoveAudit audit = MoveAudit.INITIAL;
  NodeName lastGossipTarget;
  int outgoingCount;
  private final int tableCapacity;
  private SmoothedLoads loads = SmoothedLoads.NONE;
  private SteadyValue steadyLoad = SteadyValue.NONE;

  private long seq;
  private double lastLoad;
  private long sampledAtMillis;

  SimulatedNode(NodeName name, Machine machine, SimulatedHome home, int tableCapacity) {
    this.home = home;
    this.name = name;
    this.machine = machine;
    this.totalResources =
        Resources.of(machine.spec.curve().toResources())
            .with(Resources.VERSION_0_3, Resources.PLENTY);
    this.tableCapacity = tableCapacity;
    this.host = new HostId(name, 1);
    this.table = new LoadTable(tableCapacity, 8);
  }

  ClusterView view() {
    return scheduler.loop.cluster();
  }

  /** Clears the volatile state, as a restart of the machine does. */
  void reset() {
    table = new LoadTable(tableCapacity, 8);
    loads = SmoothedLoads.NONE;
    lastGossipTarget = null;
    host = new HostId(name, host.session() + 1);
    backoffDeadlines.clear();
  }

  /** Updates the smoothed loads. Called once per second. */
  void sample(double load, long nowMillis) {
    sampledAtMillis = nowMillis;
    addSample(load);
  }

  private void addSample(double load) {
    steadyLoad = steadyLoad.withSample(load);
    loads = steadyLoad.limit(loads.withSample(load), 0);
  }

  /** Takes the samples that were skipped while the load was constant, then applies the new load. */
  void catchUp(double load, long nowMillis) {
    long seconds = (nowMillis - sampledAtMillis) / 1_000;
    sampledAtMillis += 1_000 * seconds;
    if (seconds > CONVERGENCE_SECONDS) {
      loads = new SmoothedLoads(lastLoad, lastLoad);
    } else {
      for (int i = 0; i < seconds; i++) {
        addSample(lastLoad);
      }
    }
    refresh(load);
  }

  /** Applies a change in the node's own tasks without waiting for the next sample. */
  private void refresh(double load) {
    lastLoad = load;
    loads = loads.withImmediateChange(load);
  }

  double localLoad(double load) {
    refresh(load);
    return loads.internal();
  }

  LoadReport report(double load, Resources free) {
    refresh(load);
    return buildReport(++seq, free);
  }

  /** Returns a report that supersedes the last one, without consuming a sequence number. */
  LoadReport peekNextReport(Resources free) {
    return buildReport(seq + 1, free);
  }

  private LoadReport buildReport(long reportSeq, Resources free) {
    MachineSpec spec = machine.spec;
    return new LoadReport(
        host,
        reportSeq,
        /* ageMillis= */ 0,
        loads.exported(),
        spec.speed(),
        spec.cores(),
        spec.slots(),
        machine.runningCount() + machine.incomingCount + outgoingCount,
        machine.undeclaredDemand == 0
            ? free
            : free.with(Loads.UNDECLARED, machine.undeclaredDemand),
        spec.memoryMb(),
        spec.memoryMb() - machine.memoryMb,
        /* pressureCpu= */ -1,
        /* pressureMemory= */ -1,
        /* pressureIo= */ -1,
        "open",
        home.pendingCount(),
        PlainJob.PRIORITY,
        /* headAgeMillis= */ Math.min(1, home.pendingCount()),
        /* machine= */ null,
        /* foreign= */ 0);
  }
}
