package dev.mosey.chaos;

import dev.mosey.chaos.FileCorruptor.Bit;
import dev.mosey.demo.DemoFailure;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/** Injects the faults of a {@link FaultPlan} into the nodes and repairs each afterwards. */
final class FaultInjector {
  /** The time allowed for a started daemon to respond on a busy machine. */
  private static final int UP_SECONDS_MOST = 30;

  /** The time allowed for a running daemon to reach its crash point unprompted. */
  private static final long HALT_SECONDS_MOST = 3;

  /** The time allowed for a daemon to drain after SIGTERM. */
  private static final long DRAIN_SECONDS_MOST = 6;

  private static final long REFUSE_SECONDS_MOST = 60;

  private final Map<String, ChaosNode> nodes = new TreeMap<>();
  private final List<FaultPlan> plans;
  private final FailoverClient doors;
  private final ChaosTestbed ground;

  /** A power cut holds the write lock. All other faults hold the read lock. */
  private final ReadWriteLock lanes = new ReentrantReadWriteLock(true);

  private final Map<FaultPlan.Kind, Integer> counts = new ConcurrentSkipListMap<>();
  private final Set<String> killed = ConcurrentHashMap.newKeySet();
  private final Set<String> unseen = ConcurrentHashMap.newKeySet();
  private final Set<String> halted = new ConcurrentSkipListSet<>();
  private final AtomicReference<RuntimeException> failed = new AtomicReference<>();

  FaultInjector(
      List<ChaosNode> nodes, FailoverClient doors, ChaosTestbed ground, ChaosOptions options) {
    nodes.forEach(node -> this.nodes.put(node.name(), node));
    List<String> names = nodes.stream().map(ChaosNode::name).toList();
    this.plans = FaultPlan.lanes(options.seed(), names, ground.there(), options.leaseSeconds());
    this.doors = doors;
    this.ground = ground;
  }

  /** Describes each corruption that a node failed to detect at startup. */
  List<String> unseen() {
    return List.copyOf(unseen);
  }

  /** Returns the number of injected faults of each kind. */
  Map<FaultPlan.Kind, Integer> counts() {
    return Map.copyOf(counts);
  }

  /** Returns the protocol steps at which a daemon actually crashed. */
  List<String> halted() {
    return List.copyOf(halted);
  }

  /** Returns the ids of the tasks whose workloads were killed. */
  Set<String> killed() {
    return Set.copyOf(killed);
  }

  /**
   * Injects faults for the given time, and at least one of each kind. All are repaired on return.
   */
  void run(long millis) {
    long until = System.nanoTime() + millis * 1_000_000;
    List<Thread> threads = new ArrayList<>();
    for (FaultPlan plan : plans) {
      threads.add(Thread.ofPlatform().name("trouble").start(() -> lane(plan, until)));
    }
    try {
      for (Thread thread : threads) {
        thread.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
    if (failed.get() != null) {
      throw failed.get();
    }
  }

  private void lane(FaultPlan plan, long until) {
    try {
      for (int done = 0; done < plan.kinds() || System.nanoTime() < until; done++) {
        FaultPlan.Step step = plan.next();
        Chaos.pause(step.pauseMillis());
        boolean all = step.fault() instanceof Fault.PowerCut;
        Lock lock = all ? lanes.writeLock() : lanes.readLock();
        lock.lock();
        try {
          Chaos.say(String.format(Locale.ROOT, "  %.1f %s", LoadGenerator.clock(), step.fault()));
          counts.merge(step.kind(), 1, Integer::sum);
          inflict(step.fault());
        } finally {
          lock.unlock();
        }
      }
    } catch (RuntimeException e) {
      failed.compareAndSet(null, e);
    }
  }

  private void inflict(Fault fault) {
    switch (fault) {
      case Fault.KillDaemon kill -> away(nodes.get(kill.node()), kill.downMillis(), () -> {});
      case Fault.FreezeDaemon freeze ->
          freeze(nodes.get(freeze.node()).parts(false), freeze.millis());
      case Fault.FreezeBoth freeze -> freeze(nodes.get(freeze.node()).parts(true), freeze.millis());
      case Fault.FreezeKeeper freeze -> freeze(nodes.get(freeze.node()).keepers(), freeze.millis());
      case Fault.KillKeeper kill ->
          nodes.get(kill.node()).keepers().forEach(ProcessHandle::destroyForcibly);
      case Fault.KillWarden kill ->
          one(nodes.get(kill.node()).wardens()).forEach(ProcessHandle::destroyForcibly);
      case Fault.FreezeWarden freeze ->
          freeze(one(nodes.get(freeze.node()).wardens()), freeze.millis());
      case Fault.KillBody kill ->
          nodes.get(kill.node()).bodies().entrySet().stream()
              .limit(1)
              .forEach(
                  body -> {
                    killed.add(body.getKey());
                    body.getValue().destroyForcibly();
                  });
      case Fault.FreezeBody freeze ->
          freeze(one(List.copyOf(nodes.get(freeze.node()).bodies().values())), freeze.millis());
      case Fault.Restart restart -> {
        nodes.get(restart.node()).terminate();
        nodes.get(restart.node()).start();
      }
      // A daemon that is still starting may not respond, which is not an error.
      case Fault.Replace replace ->
          doors.ask(
              nodes.get(replace.node()),
              "POST",
              "nodes/" + replace.node() + "/restart",
              null,
              null);
      case Fault.HaltAt halt -> halt(nodes.get(halt.node()), halt);
      case Fault.TornJournal torn -> {
        ChaosNode node = nodes.get(torn.node());
        away(node, torn.downMillis(), () -> node.damage().tear());
      }
      case Fault.FlippedJournal flipped -> flipped(nodes.get(flipped.node()), flipped.where());
      case Fault.FlippedImage flipped ->
          nodes.get(flipped.node()).damage().ofImage(flipped.where()).ifPresent(Bit::flip);
      case Fault.FullDisk full -> {
        ground.disks().fill(full.node());
        lasting(full.millis(), () -> ground.disks().empty(full.node()));
      }
      case Fault.StalledDisk stalled -> {
        ground.disks().stall(stalled.node());
        lasting(stalled.millis(), () -> ground.disks().release(stalled.node()));
      }
      case Fault.Cut cut -> {
        ground.networks().cut(cut.from(), cut.oneWay());
        lasting(cut.millis(), () -> ground.networks().mend(cut.from(), cut.oneWay()));
      }
      case Fault.CrashDatabase crash -> {
        ground.database().crash();
        lasting(crash.downMillis(), () -> ground.database().startAgain());
      }
      case Fault.PowerCut cut -> {
        nodes.values().forEach(ChaosNode::kill);
        Chaos.pause(cut.downMillis());
        for (String node : cut.order()) {
          nodes.get(node).start();
          Chaos.pause(Math.min(1_000, cut.downMillis()));
        }
      }
    }
  }

  private static List<ProcessHandle> one(List<ProcessHandle> all) {
    return all.subList(0, Math.min(1, all.size()));
  }

  private static void lasting(long millis, Runnable putRight) {
    try {
      Chaos.pause(millis);
    } finally {
      putRight.run();
    }
  }

  private static void freeze(List<ProcessHandle> parts, long millis) {
    PosixSignals.send("STOP", parts);
    lasting(millis, () -> PosixSignals.send("CONT", parts));
  }

  private static void away(ChaosNode node, long millis, Runnable meanwhile) {
    node.kill();
    meanwhile.run();
    Chaos.pause(millis);
    node.start();
  }

  /**
   * If the daemon does not reach a step unprompted, a graceful shutdown triggers many more steps.
   */
  private void halt(ChaosNode node, Fault.HaltAt halt) {
    for (String step : halt.steps()) {
      node.kill();
      node.start(
          Map.of(
              "MOSD_UNSAFE_HALT_AT",
              step,
              "MOSD_UNSAFE_HALT_COUNT",
              Integer.toString(halt.count())));
      awaitUp(node);
      boolean ended = node.endsWithin(HALT_SECONDS_MOST) || node.terminates(DRAIN_SECONDS_MOST);
      if (ended && node.hasHalted()) {
        halted.add(step);
      }
    }
    node.kill();
    Chaos.pause(halt.downMillis());
    node.start();
  }

  /** Waits until the daemon responds or exits. */
  private void awaitUp(ChaosNode node) {
    for (int i = 0; i < UP_SECONDS_MOST && !node.endsWithin(1); i++) {
      if (doors.ask(node, "GET", "nodes", null, null).isPresent()) {
        return;
      }
    }
  }

  private void flipped(ChaosNode node, double where) {
    node.kill();
    node.damage()
        .ofJournal(where)
        .ifPresent(
            bit -> {
              bit.flip();
              node.start();
              if (!node.endsWithin(REFUSE_SECONDS_MOST)) {
                unseen.add(node.name() + " started from " + bit);
                node.kill();
              }
              bit.flip();
            });
    node.start();
  }
}
