package dev.mosey.sim.cluster;

import java.util.random.RandomGenerator;

/**
 * The four strategies compared by Amir, Awerbuch, Barak, Borgstrom and Keren (2000), as far as the
 * papers specify them. All see the current loads. The migrating strategies decide once per second
 * on each machine and pay the cost of each migration.
 */
final class PublishedDriver implements Driver {
  /** The stability factor of MOSIX. */
  private static final double STABILITY_FACTOR = 1.3;

  private static final long ROUND_MILLIS = 1_000;

  /** The minimum time that a task stays on a machine. */
  private static final long RESIDENCY_MILLIS = 1_000;

  private final Kind kind;
  private final RandomGenerator random;
  private final double setupSeconds;
  private SimulatedCluster cluster;

  /** The random peer that the current machine compares itself with in this round. */
  private Machine peer;

  private double loadScale = 1;

  /** The published strategies. */
  enum Kind {
    /** Round-robin placement without migration. */
    PVM("pvm"),
    /** Opportunity-cost placement without migration. */
    ENHANCED_PVM("enhanced-pvm"),
    /**
     * Starts tasks on a random machine, then migrates to balance load and to relieve memory
     * pressure.
     */
    MOSIX("mosix"),
    /** Opportunity-cost placement and migration. */
    ENHANCED_MOSIX("enhanced-mosix");

    private final String label;

    Kind(String label) {
      this.label = label;
    }

    String label() {
      return label;
    }

    boolean canMigrate() {
      return this == MOSIX || this == ENHANCED_MOSIX;
    }
  }

  PublishedDriver(Kind kind, double setupSeconds, RandomGenerator random) {
    this.kind = kind;
    this.setupSeconds = setupSeconds;
    this.random = random;
  }

  @Override
  public void initialize(SimulatedCluster simulatedCluster) {
    cluster = simulatedCluster;
    if (kind.canMigrate()) {
      cluster.scheduleTick(ROUND_MILLIS, 0);
    }
  }

  @Override
  public void onTaskArrived(int task) {
    int machine =
        switch (kind) {
          case PVM -> task % cluster.machines.length;
          // Start on the user's machine and rely on balancing.
          case MOSIX -> random.nextInt(cluster.machines.length);
          case ENHANCED_PVM, ENHANCED_MOSIX -> cheapestMachine(cluster.tasks.memoryMb(task)).number;
        };
    if (!cluster.start(task, machine, machine)) {
      throw new Violation("no free slot for task " + task, cluster.nowMillis());
    }
  }

  private Machine cheapestMachine(int taskMb) {
    Machine best = cluster.machines[0];
    for (Machine machine : cluster.machines) {
      if (marginalCost(machine, taskMb) < marginalCost(best, taskMb)) {
        best = machine;
      }
    }
    return best;
  }

  /** Returns the increase in n^(load/L) + n^(memory fraction used) from adding a task. */
  private double marginalCost(Machine machine, int taskMb) {
    double loadBefore = cluster.load(machine);
    double loadAfter = loadBefore + loadPerTask(machine);
    rescale(loadAfter);
    double totalMb = machine.spec.memoryMb();
    return exponentialCost(loadAfter / loadScale)
        - exponentialCost(loadBefore / loadScale)
        + exponentialCost((machine.memoryMb + taskMb) / totalMb)
        - exponentialCost(machine.memoryMb / totalMb);
  }

  /** Sets L to the highest load in the cluster, rounded up to a power of two. */
  private void rescale(double loadAfter) {
    double highestLoad = loadAfter;
    for (Machine machine : cluster.machines) {
      highestLoad = Math.max(highestLoad, cluster.load(machine));
    }
    loadScale = 1;
    while (highestLoad > loadScale) {
      loadScale *= 2;
    }
  }

  private double exponentialCost(double utilization) {
    return Math.pow(cluster.machines.length, utilization);
  }

  private static double loadPerTask(Machine machine) {
    return 1 / (machine.spec.cores() * machine.spec.speed());
  }

  @Override
  public void onTick(int tickId) {
    for (Machine machine : cluster.machines) {
      int peerIndex = random.nextInt(cluster.machines.length - 1);
      peer = cluster.machines[peerIndex < machine.number ? peerIndex : peerIndex + 1];
      if (machine.runningCount() > 0 && peer.incomingCount == 0) {
        if (kind == Kind.MOSIX) {
          balanceByLoad(machine);
        } else {
          balanceByCost(machine);
        }
      }
    }
    cluster.scheduleTick(cluster.nowMillis() + ROUND_MILLIS, 0);
  }

  /**
   * The MOSIX strategy: if memory is overcommitted, migrates a task that fits on the peer.
   * Otherwise migrates a task to a less loaded peer, even if it overcommits the memory there.
   */
  private void balanceByLoad(Machine machine) {
    boolean isOvercommitted = machine.memoryMb > machine.spec.memoryMb();
    long freeMb = peer.spec.memoryMb() - peer.memoryMb;
    boolean isPeerLessLoaded =
        cluster.load(peer) + STABILITY_FACTOR * loadPerTask(peer) < cluster.load(machine)
            && freeMb > 0;
    for (int i = 0; i < machine.runningCount(); i++) {
      int task = machine.taskAt(i);
      if ((isOvercommitted ? cluster.tasks.memoryMb(task) <= freeMb : isPeerLessLoaded)
          && tryMigrate(task, peer)) {
        return;
      }
    }
  }

  /** Performs the migration that lowers the total cost most, if there is any. */
  private void balanceByCost(Machine machine) {
    boolean isOvercommitted = machine.memoryMb > machine.spec.memoryMb();
    boolean isPeerLessLoaded =
        cluster.load(peer) + STABILITY_FACTOR * loadPerTask(peer) < cluster.load(machine);
    int bestTask = -1;
    double bestGain = 0;
    for (int i = 0; i < machine.runningCount() && (isOvercommitted || isPeerLessLoaded); i++) {
      int task = machine.taskAt(i);
      int taskMb = cluster.tasks.memoryMb(task);
      double gain = gainFromRemoving(machine, taskMb) - marginalCost(peer, taskMb);
      if (cluster.residentMillis(task) >= RESIDENCY_MILLIS && gain > bestGain) {
        bestGain = gain;
        bestTask = task;
      }
    }
    if (bestTask >= 0) {
      tryMigrate(bestTask, peer);
    }
  }

  private double gainFromRemoving(Machine machine, int taskMb) {
    double totalMb = machine.spec.memoryMb();
    double load = cluster.load(machine);
    return exponentialCost(load / loadScale)
        - exponentialCost((load - loadPerTask(machine)) / loadScale)
        + exponentialCost(machine.memoryMb / totalMb)
        - exponentialCost((machine.memoryMb - taskMb) / totalMb);
  }

  private boolean tryMigrate(int task, Machine to) {
    return cluster.residentMillis(task) >= RESIDENCY_MILLIS
        && cluster.startMigration(task, to.number, setupSeconds, 0);
  }

  @Override
  public void onTaskFinished(int task, Machine machine) {}
}
