package dev.mosey.sim.cluster;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/**
 * The discrete-event model of a cluster: machines, running and migrating tasks, and the clock. A
 * {@link Driver} makes the decisions and an {@link InvariantChecker} verifies them. A run is
 * deterministic for a given seed and driver.
 */
final class SimulatedCluster {
  private static final int TASK_FINISHED = 1;
  private static final int MIGRATION_ARRIVED = 2;
  private static final int MACHINE_DOWN = 3;
  private static final int MACHINE_UP = 4;
  private static final int REQUEUE = 5;
  private static final int TICK = 6;
  private static final int SAMPLE = 7;
  private static final int TIMER = 8;
  private static final int MEASURE = 9;
  private static final int KIND_SHIFT = 60;
  private static final int SUBJECT_SHIFT = 32;
  private static final long VERSION_MASK = 0xFFFFFFFFL;
  private static final int SUBJECT_MASK = 0xFFFFFFF;

  /**
   * The delay before a failed machine's tasks are requeued, because their leases must expire first.
   */
  static final long LEASE_MILLIS = 10_000;

  final Scenario scenario;
  final Tasks tasks;
  final Machine[] machines;
  final InvariantChecker checker;
  final ResultRecorder recorder;
  final TaskTimes times;
  private final List<Runnable> timers = new ArrayList<>();
  private final ModelFault fault;
  private final Driver driver;
  private final EventQueue queue = new EventQueue();
  private final int[] heapIndexes;
  private final int[] machineByTask;
  private final int[] targetByTask;
  private final int[] incarnations;
  private final double[] remainingSeconds;
  private final long[] residentSince;
  private final int[] runnableThreads;
  private final CpuUsage[] usage;
  private final MigrationTracker migrations;
  private long nowMicros;
  private int nextTask;
  private int finishedCount;
  private int migratingCount;
  private Machine affectedMachine;

  SimulatedCluster(Scenario scenario, Driver driver, ModelFault fault, int fullCheckInterval) {
    this.scenario = scenario;
    this.tasks = scenario.tasks();
    this.driver = driver;
    this.fault = fault;
    int count = tasks.size();
    this.checker = new InvariantChecker(count, fullCheckInterval);
    this.recorder = new ResultRecorder(count, scenario.machines().size());
    this.times = new TaskTimes(count);
    this.migrations = new MigrationTracker(count);
    this.heapIndexes = new int[count];
    this.machineByTask = new int[count];
    this.targetByTask = new int[count];
    this.incarnations = new int[count];
    this.remainingSeconds = new double[count];
    this.residentSince = new long[count];
    this.runnableThreads = new int[tasks.hasPrograms() ? count : 0];
    this.usage = new CpuUsage[runnableThreads.length];
    Arrays.fill(usage, CpuUsage.NONE);
    Arrays.fill(machineByTask, -1);
    Arrays.fill(targetByTask, -1);
    this.machines = new Machine[scenario.machines().size()];
    for (int i = 0; i < machines.length; i++) {
      machines[i] = new Machine(i, scenario.machines().get(i), scenario.thrashingFactor());
    }
  }

  /** Processes events until all tasks have finished. */
  void run() {
    for (Outage outage : scenario.outages()) {
      schedule(outage.fromMillis() * 1_000, MACHINE_DOWN, outage.machine(), 0);
      schedule(outage.toMillis() * 1_000, MACHINE_UP, outage.machine(), 0);
    }
    driver.initialize(this);
    schedule(0, SAMPLE, 0, 0);
    if (tasks.hasPrograms()) {
      schedule(0, MEASURE, 0, 0);
    }
    while (finishedCount < tasks.size()) {
      long arrival =
          nextTask < tasks.size()
              ? Math.round(tasks.arrivalSeconds(nextTask) * 1_000_000)
              : Long.MAX_VALUE;
      affectedMachine = null;
      if (arrival <= queue.nextTime()) {
        nowMicros = Math.max(nowMicros, arrival);
        int task = nextTask++;
        remainingSeconds[task] = tasks.cpuSeconds(task);
        checker.onArrived(task, nowMillis());
        driver.onTaskArrived(task);
      } else {
        nowMicros = queue.nextTime();
        handle(queue.poll());
      }
      checker.check(machines, affectedMachine, migratingCount, nowMillis());
    }
    checker.checkAll(machines, nowMillis());
    checker.checkAllFinished(nowMillis());
  }

  private void handle(long event) {
    int subject = (int) (event >>> SUBJECT_SHIFT) & SUBJECT_MASK;
    int version = (int) (event & VERSION_MASK);
    switch ((int) (event >>> KIND_SHIFT)) {
      case TASK_FINISHED -> finishNextTask(machines[subject], version);
      case MIGRATION_ARRIVED -> completeMigration(subject, version);
      case MACHINE_DOWN -> failMachine(machines[subject]);
      case MACHINE_UP -> {
        machines[subject].isUp = true;
        driver.onMachineStateChanged(machines[subject]);
      }
      case REQUEUE -> driver.onTaskArrived(subject);
      case TICK -> driver.onTick(subject);
      case TIMER -> timers.get(subject).run();
      case MEASURE -> {
        Stream.of(machines).forEach(this::measure);
        schedule(nowMicros + 1_000_000, MEASURE, 0, 0);
      }
      case SAMPLE -> {
        for (Machine machine : machines) {
          recorder.recordLoad(machine.number, load(machine));
        }
        schedule(nowMicros + recorder.completeSample() * 1_000, SAMPLE, 0, 0);
      }
      default -> throw new IllegalStateException("unknown event " + event);
    }
  }

  private void schedule(long micros, int kind, int subject, int version) {
    queue.add(
        micros,
        (long) kind << KIND_SHIFT | (long) subject << SUBJECT_SHIFT | version & VERSION_MASK);
  }

  /** Schedules a tick for the driver. */
  void scheduleTick(long millis, int tickId) {
    schedule(millis * 1_000, TICK, tickId, 0);
  }

  /** Returns the ID under which an {@link Alarm} schedules the action. */
  int registerTimer(Runnable action) {
    timers.add(action);
    return timers.size() - 1;
  }

  void scheduleTimer(long millis, int timerId) {
    schedule(Math.max(nowMicros, millis * 1_000), TIMER, timerId, 0);
  }

  /** True if the machine has enough unreserved cores and memory for a batch task. */
  boolean fits(int task, Machine machine) {
    return tasks.cores(task) <= machine.freeCores() && tasks.memoryMb(task) <= machine.freeMb();
  }

  int freeCoresMax() {
    return Stream.of(machines).mapToInt(Machine::freeCores).max().orElseThrow();
  }

  long nowMillis() {
    return nowMicros / 1_000;
  }

  /** The wall clock starts at 1, because the job records treat the time 0 as unset. */
  ClockReading now() {
    return new ClockReading(nowMillis() + 1, nowMillis());
  }

  boolean isMigrating(int task) {
    return targetByTask[task] >= 0;
  }

  /** True once all tasks have been submitted. */
  boolean allArrived() {
    return nextTask == tasks.size();
  }

  int migratingCount() {
    return migratingCount;
  }

  /** Returns the cores of the running and incoming tasks divided by the machine's capacity. */
  double load(Machine machine) {
    return (machine.demandCores + machine.undeclaredDemand)
        / (machine.spec.cores() * machine.spec.speed());
  }

  /** True if the task has neither migrated nor restarted. */
  boolean isFirstAttempt(int task) {
    return incarnations[task] == 1;
  }

  long residentMillis(int task) {
    return nowMillis() - residentSince[task];
  }

  /** True if the target is up and not partitioned from the sender. */
  boolean canReach(int from, int to) {
    return machines[to].isUp && scenario.network().isConnected(from, to, nowMillis());
  }

  /** Starts a pending task. Returns false if the machine is unreachable or full. */
  boolean start(int task, int from, int machine) {
    Machine host = machines[machine];
    if (!canReach(from, machine) || lacksSlot(task, host)) {
      return false;
    }
    times.recordStart(task, nowMicros / 1e6);
    checker.onStarted(task, machine, ++incarnations[task], nowMillis());
    runOn(task, host);
    return true;
  }

  /** Slows the pending tasks of a multi-node job to the speed of its slowest machine. */
  void synchronize(int firstTask, List<Machine> hosts) {
    double slowest = hosts.stream().mapToDouble(host -> host.spec.speed()).min().orElseThrow();
    for (int i = 0; i < hosts.size(); i++) {
      remainingSeconds[firstTask + i] *= hosts.get(i).spec.speed() / slowest;
    }
  }

  private void runOn(int task, Machine host) {
    if (tasks.isBatch() && !fits(task, host)) {
      throw new Violation("task " + task + " overcommits machine " + host.number, nowMillis());
    }
    machineByTask[task] = host.number;
    residentSince[task] = nowMillis();
    add(task, host);
    scheduleNextFinish(host);
  }

  private boolean lacksSlot(int task, Machine host) {
    return !tasks.program(task).isForced()
        && host.runningCount() + host.incomingCount >= host.spec.slots();
  }

  /** Samples the last second as a keeper does, and lets each task begin its next phase. */
  private void measure(Machine machine) {
    double share = machine.serviceRate() / machine.coreSpeed();
    for (int task : machine.runningTasks().toArray()) {
      remainingSeconds[task] = remove(task, machine);
      long cpuMillis = usage[task].cpuMillis() + Math.round(1_000 * share * runnableThreads[task]);
      usage[task] = usage[task].withSample(cpuMillis, runnableThreads[task], nowMillis());
      add(task, machine);
    }
    scheduleNextFinish(machine);
  }

  CpuUsage usage(int task) {
    return usage.length == 0 ? CpuUsage.NONE : usage[task];
  }

  private int runnableThreads(int task) {
    return runnableThreads.length == 0 ? 1 : runnableThreads[task];
  }

  private void add(int task, Machine host) {
    if (runnableThreads.length > 0) {
      runnableThreads[task] =
          tasks.program(task).runnableThreads(nowMicros / 1e6 - tasks.arrivalSeconds(task));
    }
    double remaining =
        runnableThreads(task) == 0 ? Double.POSITIVE_INFINITY : remainingSeconds[task];
    host.add(task, remaining, tasks.memoryMb(task), heapIndexes, nowMicros);
    count(task, host, 1);
  }

  private void count(int task, Machine host, int sign) {
    host.demandCores += sign * tasks.cores(task);
    host.extraThreads += sign * (runnableThreads(task) - 1);
    host.busyCores += sign * (tasks.isBatch() ? tasks.cores(task) : runnableThreads(task));
    host.undeclaredDemand += sign * (usage(task).demand(Resources.NONE) - 1);
  }

  /** Takes a task off its machine and returns its remaining CPU seconds. */
  private double remove(int task, Machine host) {
    double remaining = host.remove(task, tasks.memoryMb(task), heapIndexes, nowMicros);
    count(task, host, -1);
    return runnableThreads(task) == 0 ? remainingSeconds[task] : remaining;
  }

  private void scheduleNextFinish(Machine machine) {
    affectedMachine = machine;
    long finishMicros = machine.nextFinishMicros();
    if (finishMicros != Long.MAX_VALUE) {
      schedule(Math.max(nowMicros, finishMicros), TASK_FINISHED, machine.number, machine.version);
    }
  }

  /**
   * Starts a migration, which takes the setup and transfer time. Returns false if the target is
   * unreachable or full.
   */
  boolean startMigration(int task, int to, double setupSeconds, double predictedSeconds) {
    Machine from = machines[machineByTask[task]];
    if (!canReach(from.number, to) || lacksSlot(task, machines[to])) {
      return false;
    }
    checker.onDeparted(task, from.number, nowMillis());
    removeFromSource(task, from, to, predictedSeconds);
    targetByTask[task] = to;
    migratingCount++;
    machines[to].incomingCount++;
    machines[to].demandCores += tasks.cores(task);
    from.outgoingCores += tasks.cores(task);
    machines[to].incomingMb += tasks.memoryMb(task);
    Network network = scenario.network();
    double seconds =
        setupSeconds
            + tasks.memoryMb(task) / network.bandwidthMibPerSecond()
            + 2 * network.latencyMillis() / 1_000.0;
    long micros = Math.round(seconds * 1_000_000 / (1 - Math.min(0.99, network.lossRate())));
    schedule(nowMicros + micros, MIGRATION_ARRIVED, task, incarnations[task]);
    return true;
  }

  private void removeFromSource(int task, Machine from, int to, double predictedSeconds) {
    double sourceRate = from.serviceRate();
    if (fault != ModelFault.TWO_PLACES) {
      remainingSeconds[task] = remove(task, from);
    }
    evaluateMigration(task, remainingSeconds[task]);
    migrations.recordDeparture(
        task, from.number, sourceRate, to, predictedSeconds, remainingSeconds[task], nowMicros);
    scheduleNextFinish(from);
  }

  private void completeMigration(int task, int incarnation) {
    if (incarnations[task] != incarnation || targetByTask[task] < 0) {
      return; // the source failed during the migration
    }
    Machine from = machines[machineByTask[task]];
    Machine to = machines[targetByTask[task]];
    boolean failed = !canReach(from.number, to.number);
    clearMigration(task);
    if (fault == ModelFault.LOST) {
      return;
    }
    Machine host = failed ? from : to;
    if (fault != ModelFault.SAME_INCARNATION) {
      incarnations[task]++;
    }
    checker.onResumed(task, host.number, incarnations[task], nowMillis());
    if (!failed) {
      recorder.recordMigration(migrations.returnDelayMillis(task));
    }
    runOn(task, host);
    driver.onMigrationFinished(task, from.number, to.number, failed);
  }

  private void clearMigration(int task) {
    machines[targetByTask[task]].incomingCount--;
    machines[targetByTask[task]].demandCores -= tasks.cores(task);
    machines[machineByTask[task]].outgoingCores -= tasks.cores(task);
    machines[targetByTask[task]].incomingMb -= tasks.memoryMb(task);
    targetByTask[task] = -1;
    migratingCount--;
  }

  /** Migrates a task instantly and at no cost. Only the oracle uses this. */
  void migrateInstantly(int task, int to) {
    Machine from = machines[machineByTask[task]];
    checker.onDeparted(task, from.number, nowMillis());
    removeFromSource(task, from, machines[to].number, 0);
    checker.onResumed(task, to, ++incarnations[task], nowMillis());
    recorder.recordMigration(migrations.returnDelayMillis(task));
    runOn(task, machines[to]);
  }

  private void finishNextTask(Machine machine, int version) {
    if (machine.version != version) {
      return;
    }
    machine.advance(nowMicros);
    int task = machine.nextToFinish();
    remove(task, machine);
    times.recordFinish(task, nowMicros / 1e6);
    checker.onFinished(task, machine.number, nowMillis());
    evaluateMigration(task, 0.0);
    machineByTask[task] = -1;
    finishedCount++;
    recorder.recordFinish(
        task, nowMicros / 1e6, tasks.arrivalSeconds(task), tasks.cpuSeconds(task));
    scheduleNextFinish(machine);
    driver.onTaskFinished(task, machine);
  }

  private void evaluateMigration(int task, double remainingWork) {
    int from = migrations.source(task);
    if (from >= 0) {
      double realisedGain = migrations.realisedGain(task, remainingWork, nowMicros);
      recorder.recordGain(migrations.predictedGain(task), realisedGain);
      driver.onMigrationEvaluated(from, migrations.predictedGain(task), realisedGain);
      migrations.clear(task);
    }
  }

  private void failMachine(Machine machine) {
    machine.isUp = false;
    machine.downSinceMillis = nowMillis();
    while (machine.runningCount() > 0) {
      int task = machine.nextToFinish();
      remove(task, machine);
      kill(task);
    }
    for (int task = 0; task < nextTask; task++) {
      if (targetByTask[task] >= 0 && machineByTask[task] == machine.number) {
        clearMigration(task);
        kill(task);
      }
    }
    affectedMachine = machine;
    driver.onMachineStateChanged(machine);
  }

  private void kill(int task) {
    checker.onKilled(task, nowMillis());
    migrations.clear(task);
    machineByTask[task] = -1;
    // A new attempt number invalidates the queued events of the killed attempt.
    incarnations[task]++;
    remainingSeconds[task] = tasks.cpuSeconds(task);
    recorder.recordKill();
    schedule(nowMicros + LEASE_MILLIS * 1_000, REQUEUE, task, 0);
  }
}
