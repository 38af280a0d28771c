package dev.mosey.chaos;

import dev.mosey.chaos.FileCorruptor.Bit;
import dev.mosey.machines.TestbedException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** Injects the faults of a {@link FaultPlan} into the nodes and repairs each afterwards. */
final class FaultInjector {
  /** The time allowed for a daemon that has rejoined to reach its crash point unprompted. */
  private static final long HALT_TIMEOUT_SECONDS = 3;

  /** The time allowed for a daemon to drain after SIGTERM. */
  private static final long DRAIN_TIMEOUT_SECONDS = 6;

  private static final long MIGRATION_HALT_TIMEOUT_SECONDS = 30;
  private static final long MINORITY_TIMEOUT_SECONDS = 120;
  private static final long MINORITY_MILLIS = 3_000;
  private static final long CORRUPTION_EXIT_TIMEOUT_SECONDS = 60;

  private final Map<String, ChaosNode> nodes = new TreeMap<>();
  private final List<FaultPlan> plans;
  private final FailoverClient client;
  private final ChaosTestbed testbed;
  private final MigrationDriver migrationDriver;

  /** The steps of a migration at which a daemon has yet to be halted. */
  private final Queue<String> remainingSteps = new ConcurrentLinkedQueue<>();

  /** A fault that kills all daemons holds the write lock. All other faults hold the read lock. */
  private final ReadWriteLock faultLock = new ReentrantReadWriteLock(true);

  private final Map<FaultPlan.Kind, Integer> faultCounts = new ConcurrentSkipListMap<>();
  private final Set<String> killedTasks = ConcurrentHashMap.newKeySet();
  private final Set<String> undetectedCorruptions = ConcurrentHashMap.newKeySet();
  private final Set<String> haltedSteps = new ConcurrentSkipListSet<>();
  private final AtomicReference<RuntimeException> firstFailure = new AtomicReference<>();

  /** The uptime in seconds at which each node's disk was last freed; infinite while it is full. */
  private final Map<String, Double> diskFreedSeconds = new ConcurrentHashMap<>();

  FaultInjector(
      List<ChaosNode> nodes,
      FailoverClient client,
      ChaosTestbed testbed,
      MigrationDriver migrationDriver,
      ChaosOptions options) {
    this.migrationDriver = migrationDriver;
    if (options.minutes() >= MigrationDriver.FULL_RUN_MINUTES) {
      remainingSteps.addAll(MigrationDriver.STEPS);
    }
    nodes.forEach(node -> this.nodes.put(node.name(), node));
    List<String> names = nodes.stream().map(ChaosNode::name).toList();
    this.plans =
        FaultPlan.createLanes(
            options.seed(), names, testbed.capabilities(), options.leaseSeconds());
    this.client = client;
    this.testbed = testbed;
  }

  /** Describes each corruption that a node failed to detect at startup. */
  List<String> undetectedCorruptions() {
    return List.copyOf(undetectedCorruptions);
  }

  /** Returns the number of injected faults of each kind. */
  Map<FaultPlan.Kind, Integer> faultCounts() {
    return Map.copyOf(faultCounts);
  }

  /** Returns the protocol steps at which a daemon actually crashed. */
  List<String> haltedSteps() {
    return List.copyOf(haltedSteps);
  }

  /** Returns the ids of the tasks whose workloads were killed. */
  Set<String> killedTasks() {
    return Set.copyOf(killedTasks);
  }

  /** Returns whether the node's disk was full, or being filled, at or after the given uptime. */
  boolean wasDiskFullSince(ChaosNode node, double uptimeSeconds) {
    return diskFreedSeconds.getOrDefault(node.name(), Double.NEGATIVE_INFINITY) >= uptimeSeconds;
  }

  /**
   * Injects faults for the given time, and at least one of each kind. Continues for up to twice
   * that time while migration steps remain untested. All faults are repaired on return.
   */
  void run(long millis) {
    long startNanos = System.nanoTime();
    BooleanSupplier hasTime =
        () ->
            (System.nanoTime() - startNanos) / 1_000_000
                < (remainingSteps.isEmpty() ? millis : 2 * millis);
    List<Thread> threads = new ArrayList<>();
    for (FaultPlan plan : plans) {
      threads.add(Thread.ofPlatform().name("trouble").start(() -> runLane(plan, hasTime)));
    }
    try {
      for (Thread thread : threads) {
        thread.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
    if (firstFailure.get() != null) {
      throw firstFailure.get();
    }
  }

  private void runLane(FaultPlan plan, BooleanSupplier hasTime) {
    try {
      for (int faultCount = 0;
          faultCount < plan.firstRoundSize() || hasTime.getAsBoolean();
          faultCount++) {
        FaultPlan.Step step = plan.next();
        Chaos.pause(step.pauseMillis());
        boolean isExclusive =
            step.fault() instanceof Fault.PowerCut || step.fault() instanceof Fault.Night;
        Lock lock = isExclusive ? faultLock.writeLock() : faultLock.readLock();
        lock.lock();
        try {
          Chaos.log(
              String.format(Locale.ROOT, "  %.1f %s", LoadGenerator.uptimeSeconds(), step.fault()));
          faultCounts.merge(step.kind(), 1, Integer::sum);
          inject(step.fault());
          if (!isExclusive && faultCount % 2 == 0) {
            haltDuringMigration(nodes.get(plan.nodeAt(faultCount / 2)));
          }
        } finally {
          lock.unlock();
        }
      }
    } catch (RuntimeException e) {
      firstFailure.compareAndSet(null, e);
    }
  }

  private void inject(Fault fault) {
    switch (fault) {
      case Fault.KillDaemon kill ->
          killAndRestart(nodes.get(kill.node()), kill.downMillis(), () -> {});
      case Fault.FreezeDaemon freeze ->
          freeze(nodes.get(freeze.node()).processes(/* includeKeeper= */ false), freeze.millis());
      case Fault.FreezeDaemonAndKeeper freeze ->
          freeze(nodes.get(freeze.node()).processes(/* includeKeeper= */ true), freeze.millis());
      case Fault.FreezeKeeper freeze -> freeze(nodes.get(freeze.node()).keepers(), freeze.millis());
      case Fault.KillKeeper kill ->
          nodes.get(kill.node()).keepers().forEach(ProcessHandle::destroyForcibly);
      case Fault.KillWarden kill ->
          firstIfAny(nodes.get(kill.node()).wardens()).forEach(ProcessHandle::destroyForcibly);
      case Fault.FreezeWarden freeze ->
          freeze(firstIfAny(nodes.get(freeze.node()).wardens()), freeze.millis());
      case Fault.KillWorkload kill -> killOneWorkload(nodes.get(kill.node()));
      case Fault.FreezeWorkload freeze ->
          freeze(firstIfAny(nodes.get(freeze.node()).freezableWorkloads()), freeze.millis());
      case Fault.Restart restart -> {
        nodes.get(restart.node()).terminate();
        nodes.get(restart.node()).start();
      }
      // A daemon that is still starting may not respond, which is not an error.
      case Fault.Replace replace ->
          client.post(
              nodes.get(replace.node()), "nodes/" + replace.node() + "/restart", /* body= */ null);
      case Fault.HaltAt halt -> halt(nodes.get(halt.node()), halt);
      case Fault.TornJournal tornJournal -> {
        ChaosNode node = nodes.get(tornJournal.node());
        killAndRestart(node, tornJournal.downMillis(), () -> node.corruptor().appendTornRecord());
      }
      case Fault.JournalBitFlip bitFlip ->
          flipJournalBit(nodes.get(bitFlip.node()), bitFlip.where());
      case Fault.ImageBitFlip bitFlip ->
          nodes.get(bitFlip.node()).corruptor().imageBit(bitFlip.where()).ifPresent(Bit::flip);
      case Fault.FullDisk fullDisk -> fillDisk(fullDisk.node(), fullDisk.millis());
      case Fault.StalledDisk stalledDisk -> {
        testbed.disks().stall(stalledDisk.node());
        repairAfter(stalledDisk.millis(), () -> testbed.disks().release(stalledDisk.node()));
      }
      case Fault.Partition partition -> {
        testbed.networks().partition(partition.from(), partition.oneWay());
        repairAfter(
            partition.millis(),
            () -> testbed.networks().heal(partition.from(), partition.oneWay()));
      }
      case Fault.PartialRepair repair -> splitAndRepair(repair);
      case Fault.CrashDatabase crash -> {
        testbed.database().crash();
        repairAfter(crash.downMillis(), () -> testbed.database().start());
      }
      case Fault.PowerCut powerCut -> cutPower(powerCut);
      case Fault.Night night -> runMinority(night.order().stream().map(nodes::get).toList());
    }
  }

  private void fillDisk(String node, long millis) {
    // A daemon that is still starting would exit, and nothing would start it again.
    awaitUp(nodes.get(node));
    diskFreedSeconds.put(node, Double.POSITIVE_INFINITY);
    testbed.disks().fill(node);
    repairAfter(millis, () -> testbed.disks().freeSpace(node));
    diskFreedSeconds.put(node, LoadGenerator.uptimeSeconds());
  }

  /** The split lasts as long as all of its repairs together. */
  private void splitAndRepair(Fault.PartialRepair fault) {
    Deque<List<String>> broken = new ArrayDeque<>(fault.links());
    Consumer<List<String>> repair =
        link -> testbed.networks().repairRoute(link.get(0), link.get(1));
    broken.forEach(link -> testbed.networks().breakRoute(link.get(0), link.get(1)));
    try {
      Chaos.pause(fault.millis());
      while (!broken.isEmpty()) {
        repair.accept(broken.remove());
        Chaos.pause(fault.millis() / fault.links().size());
      }
    } finally {
      broken.forEach(repair);
    }
  }

  private void cutPower(Fault.PowerCut powerCut) {
    nodes.values().forEach(ChaosNode::kill);
    Chaos.pause(powerCut.downMillis());
    for (String node : powerCut.order()) {
      nodes.get(node).start();
      Chaos.pause(Math.min(1_000, powerCut.downMillis()));
    }
  }

  private void runMinority(List<ChaosNode> order) {
    order.forEach(ChaosNode::kill);
    order.subList(0, 2).forEach(ChaosNode::start);
    for (int second = 0; !seesAsUp(order.get(0), order.get(1)); second++) {
      if (second == MINORITY_TIMEOUT_SECONDS) {
        throw new TestbedException(
            order.get(0).name() + " and " + order.get(1).name() + " formed no cluster");
      }
      Chaos.pause(1_000);
    }
    Chaos.pause(MINORITY_MILLIS);
    order.subList(2, order.size()).forEach(ChaosNode::start);
  }

  private boolean seesAsUp(ChaosNode observer, ChaosNode node) {
    return client
        .get(observer, "nodes/" + node.name())
        .filter(view -> view.body().path("state").asText().equals("up"))
        .isPresent();
  }

  private void killOneWorkload(ChaosNode node) {
    node.workloads().entrySet().stream()
        .limit(1)
        .forEach(workload -> {
          killedTasks.add(workload.getKey());
          workload.getValue().destroyForcibly();
        });
  }

  private static List<ProcessHandle> firstIfAny(List<ProcessHandle> processes) {
    return processes.subList(0, Math.min(1, processes.size()));
  }

  private static void repairAfter(long millis, Runnable repair) {
    try {
      Chaos.pause(millis);
    } finally {
      repair.run();
    }
  }

  private static void freeze(List<ProcessHandle> processes, long millis) {
    PosixSignals.send("STOP", processes);
    repairAfter(millis, () -> PosixSignals.send("CONT", processes));
  }

  private static void killAndRestart(ChaosNode node, long millis, Runnable actionWhileDown) {
    node.kill();
    actionWhileDown.run();
    Chaos.pause(millis);
    node.start();
  }

  /**
   * If the daemon does not reach a step unprompted, a graceful shutdown triggers many more steps.
   */
  private void halt(ChaosNode node, Fault.HaltAt halt) {
    for (String step : halt.steps()) {
      restartToHaltAt(node, step, halt.count());
      awaitRejoined(node);
      boolean hasExited =
          node.exitsWithin(HALT_TIMEOUT_SECONDS) || node.tryTerminate(DRAIN_TIMEOUT_SECONDS);
      if (hasExited && node.hasHalted()) {
        haltedSteps.add(step);
      }
    }
    node.kill();
    Chaos.pause(halt.downMillis());
    node.start();
  }

  private void haltDuringMigration(ChaosNode node) {
    if (remainingSteps.isEmpty() || !migrationDriver.tryFocusOn(node)) {
      return;
    }
    String step = remainingSteps.poll();
    if (step != null) {
      Chaos.log("  halting " + node.name() + " before " + step);
      restartToHaltAt(node, step, /* occurrence= */ 1);
      boolean hasHalted = node.exitsWithin(MIGRATION_HALT_TIMEOUT_SECONDS) && node.hasHalted();
      (hasHalted ? haltedSteps : remainingSteps).add(step);
      node.kill();
      node.start();
    }
    migrationDriver.releaseFocus();
  }

  /** The new daemon halts before the given occurrence of the step, counted from 1. */
  private void restartToHaltAt(ChaosNode node, String step, int occurrence) {
    node.kill();
    node.start(
        Map.of(
            "MOSD_UNSAFE_HALT_AT", step, "MOSD_UNSAFE_HALT_COUNT", Integer.toString(occurrence)));
    awaitUp(node);
  }

  /**
   * Waits until the daemon sees a peer or exits, because it takes few protocol steps while it is
   * alone. A timeout is no error: the other lane may be isolating the node.
   */
  private void awaitRejoined(ChaosNode node) {
    long deadline = System.nanoTime() + Chaos.STARTUP_TIMEOUT_SECONDS * 1_000_000_000L;
    while (client.countUpNodes(node) < 2 && !node.exitsWithin(1)) {
      if (System.nanoTime() > deadline) {
        Chaos.log("  " + node.name() + " has not rejoined; continuing");
        return;
      }
    }
  }

  /** Waits until the daemon responds or exits. */
  private void awaitUp(ChaosNode node) {
    long deadline = System.nanoTime() + Chaos.STARTUP_TIMEOUT_SECONDS * 1_000_000_000L;
    while (!node.exitsWithin(1) && client.get(node, "nodes").isEmpty()) {
      if (System.nanoTime() > deadline) {
        throw new TestbedException(
            "%s did not respond within %d s of its start:%n%s"
                .formatted(node.name(), Chaos.STARTUP_TIMEOUT_SECONDS, node.logTail()));
      }
    }
  }

  private void flipJournalBit(ChaosNode node, double position) {
    node.kill();
    node.corruptor()
        .journalBit(position)
        .ifPresent(bit -> {
          bit.flip();
          node.start();
          if (!node.exitsWithin(CORRUPTION_EXIT_TIMEOUT_SECONDS)) {
            undetectedCorruptions.add(node.name() + " started from " + bit);
            node.kill();
          }
          bit.flip();
        });
    node.start();
  }
}
