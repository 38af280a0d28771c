package dev.mosey.sim.cluster;

import java.util.random.RandomGenerator;

/**
 * The four strategies compared by Amir, Awerbuch, Barak, Borgstrom and Keren (2000), as far as the
 * papers specify them. All see the current loads. The migrating strategies decide once per second
 * on each machine and pay the cost of each migration.
 */
final class PublishedDriver implements Driver {
  /** The stability factor of MOSIX. */
  private static final double STABILITY = 1.3;

  private static final long ROUND_MILLIS = 1_000;

  /** The minimum time that a task stays on a machine. */
  private static final long RESIDENCY_MILLIS = 1_000;

  private final Kind kind;
  private final RandomGenerator random;
  private final double setupSeconds;
  private SimulatedCluster world;

  /** The random peer that the current machine compares itself with in this round. */
  private Machine heard;

  private double scale = 1;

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

    private final String word;

    Kind(String word) {
      this.word = word;
    }

    String word() {
      return word;
    }

    boolean moves() {
      return this == MOSIX || this == ENHANCED_MOSIX;
    }
  }

  PublishedDriver(Kind kind, double setupSeconds, RandomGenerator random) {
    this.kind = kind;
    this.setupSeconds = setupSeconds;
    this.random = random;
  }

  @Override
  public void begin(SimulatedCluster begun) {
    world = begun;
    if (kind.moves()) {
      world.tickAt(ROUND_MILLIS, 0);
    }
  }

  @Override
  public void arrived(int task) {
    int machine =
        switch (kind) {
          case PVM -> task % world.machines.length;
          // Start on the user's machine and rely on balancing.
          case MOSIX -> random.nextInt(world.machines.length);
          case ENHANCED_PVM, ENHANCED_MOSIX -> cheapest(world.tasks.memoryMb(task)).number;
        };
    if (!world.start(task, machine, machine)) {
      throw new Violation("no free slot for task " + task, world.nowMillis());
    }
  }

  private Machine cheapest(int taskMb) {
    Machine best = world.machines[0];
    for (Machine machine : world.machines) {
      if (marginal(machine, taskMb) < marginal(best, taskMb)) {
        best = machine;
      }
    }
    return best;
  }

  /** Returns the increase in n^(load/L) + n^(memory fraction used) from adding a task. */
  private double marginal(Machine machine, int taskMb) {
    double before = world.load(machine);
    double after = before + unit(machine);
    rescale(after);
    double total = machine.spec.memoryMb();
    return power(after / scale)
        - power(before / scale)
        + power((machine.memoryMb + taskMb) / total)
        - power(machine.memoryMb / total);
  }

  /** Sets L to the highest load in the cluster, rounded up to a power of two. */
  private void rescale(double after) {
    double highest = after;
    for (Machine machine : world.machines) {
      highest = Math.max(highest, world.load(machine));
    }
    scale = 1;
    while (highest > scale) {
      scale *= 2;
    }
  }

  private double power(double used) {
    return Math.pow(world.machines.length, used);
  }

  private static double unit(Machine machine) {
    return 1 / (machine.spec.cores() * machine.spec.speed());
  }

  @Override
  public void tick(int number) {
    for (Machine machine : world.machines) {
      int drawn = random.nextInt(world.machines.length - 1);
      heard = world.machines[drawn < machine.number ? drawn : drawn + 1];
      if (machine.running() > 0 && heard.arriving == 0) {
        if (kind == Kind.MOSIX) {
          balance(machine);
        } else {
          trade(machine);
        }
      }
    }
    world.tickAt(world.nowMillis() + ROUND_MILLIS, 0);
  }

  /**
   * The MOSIX strategy: if memory is overcommitted, migrates a task that fits on the peer.
   * Otherwise migrates a task to a less loaded peer, even if it overcommits the memory there.
   */
  private void balance(Machine machine) {
    boolean full = machine.memoryMb > machine.spec.memoryMb();
    long room = heard.spec.memoryMb() - heard.memoryMb;
    boolean less = world.load(heard) + STABILITY * unit(heard) < world.load(machine) && room > 0;
    for (int place = 0; place < machine.running(); place++) {
      int task = machine.task(place);
      if ((full ? world.tasks.memoryMb(task) <= room : less) && move(task, heard)) {
        return;
      }
    }
  }

  /** Performs the migration that lowers the total cost most, if there is any. */
  private void trade(Machine machine) {
    boolean full = machine.memoryMb > machine.spec.memoryMb();
    boolean less = world.load(heard) + STABILITY * unit(heard) < world.load(machine);
    int best = -1;
    double most = 0;
    for (int place = 0; place < machine.running() && (full || less); place++) {
      int task = machine.task(place);
      int taskMb = world.tasks.memoryMb(task);
      double gain = paid(machine, taskMb) - marginal(heard, taskMb);
      if (world.residentMillis(task) >= RESIDENCY_MILLIS && gain > most) {
        most = gain;
        best = task;
      }
    }
    if (best >= 0) {
      move(best, heard);
    }
  }

  private double paid(Machine machine, int taskMb) {
    double total = machine.spec.memoryMb();
    double load = world.load(machine);
    return power(load / scale)
        - power((load - unit(machine)) / scale)
        + power(machine.memoryMb / total)
        - power((machine.memoryMb - taskMb) / total);
  }

  private boolean move(int task, Machine to) {
    return world.residentMillis(task) >= RESIDENCY_MILLIS
        && world.depart(task, to.number, setupSeconds, 0);
  }

  @Override
  public void ended(Machine machine) {}
}
