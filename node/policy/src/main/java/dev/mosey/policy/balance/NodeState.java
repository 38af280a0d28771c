package dev.mosey.policy.balance;

import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.load.SpeedCurve;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The scheduler's view of a node: the node's load report plus in-flight tasks.
 *
 * @param host the node and its session
 * @param load the load; 1.0 means one runnable process per core
 * @param speed the relative CPU speed; positive, with 1.0 as the standard
 * @param cores the number of cores, at least 1
 * @param slots the maximum number of tasks
 * @param running the number of tasks, including in-flight arrivals
 * @param free the unreserved resources
 * @param memoryTotalMb the machine's total memory, or 0 if unknown
 * @param memoryFreeMb the available memory
 * @param open true if the node accepts guests
 * @param ageMillis the age of the report
 * @param knownMillis how long the node has been known in this session
 * @param externalLoad the part of the load not caused by the tasks counted in {@code running}
 * @param memoryPressure the percentage of the last ten seconds in which a process stalled on memory
 *     (PSI), or 0 if unknown
 * @param totalResources the node's labels and total resources other than cores and memory, reserved
 *     or not
 */
public record NodeState(
    HostId host,
    double load,
    double speed,
    int cores,
    int slots,
    int running,
    Resources free,
    long memoryTotalMb,
    long memoryFreeMb,
    boolean open,
    long ageMillis,
    long knownMillis,
    double externalLoad,
    double memoryPressure,
    Resources totalResources)
    implements NodeProfile {
  /** Replaces invalid values with safe defaults, because reports come from other machines. */
  public NodeState {
    cores = Math.max(1, cores);
    speed = speed > 0 && Double.isFinite(speed) ? speed : 1;
    load = load >= 0 && Double.isFinite(load) ? load : 0;
    externalLoad = externalLoad >= 0 && Double.isFinite(externalLoad) ? externalLoad : 0;
    memoryPressure = memoryPressure >= 0 && Double.isFinite(memoryPressure) ? memoryPressure : 0;
  }

  /** Creates a state whose external load is unknown, and treats all load as external. */
  public NodeState(
      HostId host,
      double load,
      double speed,
      int cores,
      int slots,
      int running,
      Resources free,
      long memoryTotalMb,
      long memoryFreeMb,
      boolean open,
      long ageMillis,
      long knownMillis) {
    this(
        host,
        load,
        speed,
        cores,
        slots,
        running,
        free,
        memoryTotalMb,
        memoryFreeMb,
        open,
        ageMillis,
        knownMillis,
        load,
        0,
        Resources.NONE);
  }

  /** Creates a state from a load report. */
  public static NodeState of(LoadReport report, long knownMillis) {
    return new NodeState(
        report.host(),
        report.load(),
        report.speed(),
        report.cores(),
        report.slots(),
        report.running(),
        report.free(),
        report.memoryTotalMb(),
        report.memoryFreeMb(),
        report.open(),
        report.ageMillis(),
        knownMillis,
        report.foreign(),
        report.pressureMemory(),
        Resources.NONE);
  }

  /**
   * Converts reports to comparable states. Nodes on one machine share a run queue but sample it at
   * different times. To remove that noise, they all get the external load of the first one listed.
   *
   * @param reports the reports, starting with the local node's
   * @param knownMillis how long each node has been known, in the same order
   */
  public static List<NodeState> fromReports(List<LoadReport> reports, List<Long> knownMillis) {
    Map<String, Double> externalLoadByMachine = new HashMap<>();
    List<NodeState> states = new ArrayList<>(reports.size());
    for (int i = 0; i < reports.size(); i++) {
      LoadReport report = reports.get(i);
      NodeState state = of(report, knownMillis.get(i));
      if (report.machine() != null) {
        Double machineLoad = externalLoadByMachine.putIfAbsent(report.machine(), report.foreign());
        if (machineLoad != null) {
          state = state.withExternalLoad(machineLoad);
        }
      }
      states.add(state);
    }
    return states;
  }

  @Override
  public NodeName name() {
    return host.node();
  }

  /** Returns the load that one typical task adds to this node. */
  public double loadPerTask() {
    return Loads.load(Loads.DEFAULT_DEMAND, cores, speed);
  }

  /**
   * True if the node never runs guests. A closed node also reports no slots, but only temporarily.
   */
  @Override
  public boolean isSubmitOnly() {
    return slots == 0 && open;
  }

  @Override
  public double totalAmount(String resource) {
    double unreserved = free.get(resource);
    if (running > 0 && resource.equals(Resources.MEMORY_MB)) {
      return memoryTotalMb > 0
          ? Math.max(unreserved, (double) memoryTotalMb)
          : Double.POSITIVE_INFINITY;
    }
    return switch (resource) {
      case Resources.CORES ->
          running == 0
              ? unreserved
              : Math.max(
                  unreserved,
                  totalResources.get(Resources.NODE_CORES) > 0
                      ? offeredCores()
                      : Math.max(cores, slots));
      case Resources.MEMORY_MB -> unreserved;
      default -> Math.max(unreserved, totalResources.supplyOf(resource));
    };
  }

  @Override
  public List<CopyStatus> copies() {
    return CopyStatus.listIn(free);
  }

  /** Returns the number of additional tasks that the node can accept. */
  public int freeSlots() {
    return Math.max(0, slots - running);
  }

  /** Returns the cores that tasks may reserve. Older nodes publish only their physical cores. */
  double offeredCores() {
    double publishedCores = totalResources.get(Resources.NODE_CORES);
    return publishedCores > 0 ? publishedCores : cores;
  }

  /** Returns the mean number of cores that a task on this node reserves, or 0 without tasks. */
  public double reservedCoresPerTask() {
    return running == 0 ? 0 : (offeredCores() - free.cores()) / running;
  }

  /** Returns the load after a task with this request arrives. */
  public double loadAfter(Resources request) {
    return Loads.afterArrival(load, Loads.demand(sized(request)), cores, speed);
  }

  /**
   * Estimates the instantaneous load. The exported load decays slowly after tasks finish, which
   * would make placement avoid a node that is already free. The task count has no such lag, so the
   * lower of the two estimates is used.
   */
  public double instantLoad() {
    double reservedCores = Math.max(running, cores - free.cores()) + free.get(Loads.UNDECLARED);
    return Math.min(load, externalLoad + Loads.load(reservedCores, cores, speed));
  }

  /** Returns the resources that a task with this request would take on this node. */
  public Resources sized(Resources request) {
    return request.sizedFor(totalResources);
  }

  /** True if an exclusive task holds the node. */
  public boolean runsExclusiveTask() {
    return running > 0 && breaksExclusivity(Resources.NONE, free);
  }

  /**
   * True if the task would share the node although it or another task is exclusive. Counting cores
   * is not enough, because a task may request none.
   */
  public boolean breaksExclusivity(Resources request, Resources unreserved) {
    return request.exclusive()
        ? running > 0
        : unreserved.get(Resources.EXCLUSIVE) < totalResources.get(Resources.EXCLUSIVE);
  }

  /** True if the node has a free slot and enough resources for the request. */
  public boolean fits(Resources request) {
    return freeSlots() > 0 && hasResources(request);
  }

  boolean hasResources(Resources request) {
    if (breaksExclusivity(request, free)) {
      return false;
    }
    for (Map.Entry<String, Double> amount : sized(request).amounts().entrySet()) {
      if (amount.getValue() > available(amount.getKey())) {
        return false;
      }
    }
    return true;
  }

  /** Returns the unreserved amount of a resource. Memory is capped at the measured free memory. */
  public double available(String resource) {
    return availableFrom(resource, free);
  }

  /**
   * Returns the available amount of a resource, given the caller's view of unreserved resources.
   */
  public double availableFrom(String resource, Resources unreserved) {
    if (!Resources.isConsumable(resource)) {
      return totalResources.supplyOf(resource); // Labels are never consumed or reserved.
    }
    double amount = unreserved.get(resource);
    boolean isMeasuredMemory = resource.equals(Resources.MEMORY_MB) && memoryTotalMb > 0;
    return isMeasuredMemory ? Math.min(amount, (double) memoryFreeMb) : amount;
  }

  /** Returns the time that one second of standard work takes here. */
  public double slowdown() {
    return slowdownAt(load);
  }

  /** Returns the {@link #slowdown} under another load. */
  public double slowdownAt(double otherLoad) {
    return Loads.slowdown(otherLoad, speed) / relativeSpeedAt(otherLoad);
  }

  /** Returns the mean speed of the busy cores, which falls with the load on unequal cores. */
  double currentSpeed() {
    return speed * relativeSpeedAt(load);
  }

  /** Converts a load, which assumes fast cores, to the speed that the cores have under it. */
  double effectiveLoad(double nominalLoad) {
    return nominalLoad / relativeSpeedAt(nominalLoad);
  }

  private double relativeSpeedAt(double otherLoad) {
    return SpeedCurve.of(totalResources, cores).relativeSpeed(otherLoad * speed);
  }

  /** Returns the slowdown of one more typical task. */
  double slowdownAfterArrival() {
    return slowdownAt(load + loadPerTask());
  }

  /** Returns a copy with the given load. */
  public NodeState withLoad(double newLoad) {
    return copyWith(
        newLoad, running, free, memoryFreeMb, externalLoad, memoryPressure, totalResources);
  }

  /** Returns a copy with the given external load, and the total load adjusted to match. */
  private NodeState withExternalLoad(double newExternalLoad) {
    double newLoad = Math.max(0, load - externalLoad + newExternalLoad);
    return copyWith(
        newLoad, running, free, memoryFreeMb, newExternalLoad, memoryPressure, totalResources);
  }

  /** Returns a copy with the given labels and total resources. */
  public NodeState withTotalResources(Resources resources) {
    return copyWith(load, running, free, memoryFreeMb, externalLoad, memoryPressure, resources);
  }

  /** Returns the state after a task with this request arrives. */
  public NodeState withArrival(Resources request) {
    return withArrivals(request, 1);
  }

  /** Returns the state after {@code count} tasks with this request arrive. */
  public NodeState withArrivals(Resources request, int count) {
    Resources total = sized(request).times(count);
    double addedLoad = Loads.load(count * Loads.demand(sized(request)), cores, speed);
    return copyWith(
        load + addedLoad,
        running + count,
        free.minus(total),
        memoryFreeMb - Math.round(total.memoryMb()),
        externalLoad,
        memoryPressure,
        totalResources);
  }

  /** Returns the state after a task with this request leaves. */
  public NodeState withDeparture(Resources request) {
    double remainingLoad = load - Loads.load(Loads.demand(request), cores, speed);
    return copyWith(
        Math.max(0, remainingLoad),
        Math.max(0, running - 1),
        free.plus(request),
        memoryFreeMb + Math.round(request.memoryMb()),
        externalLoad,
        memoryPressure,
        totalResources);
  }

  /** Returns a copy with the given load and memory usage removed. Only for comparing costs. */
  NodeState minusUsage(double removedLoad, long memoryMb) {
    return withMemory(Math.max(0, load - removedLoad), memoryFreeMb + memoryMb, memoryPressure);
  }

  /**
   * Returns a copy in which departing tasks have already released their memory.
   *
   * @param memoryMb the memory that the tasks release
   * @param isPressureCurrent false to ignore memory pressure, a trailing average that does not
   *     reflect the departures yet
   */
  public NodeState withMemoryFreed(long memoryMb, boolean isPressureCurrent) {
    return withMemory(load, memoryFreeMb + memoryMb, isPressureCurrent ? memoryPressure : 0);
  }

  private NodeState withMemory(double load, long memoryFreeMb, double memoryPressure) {
    return copyWith(
        load, running, free, memoryFreeMb, externalLoad, memoryPressure, totalResources);
  }

  private NodeState copyWith(
      double load,
      int running,
      Resources free,
      long memoryFreeMb,
      double externalLoad,
      double memoryPressure,
      Resources totalResources) {
    return new NodeState(
        host,
        load,
        speed,
        cores,
        slots,
        running,
        free,
        memoryTotalMb,
        memoryFreeMb,
        open,
        ageMillis,
        knownMillis,
        externalLoad,
        memoryPressure,
        totalResources);
  }
}
