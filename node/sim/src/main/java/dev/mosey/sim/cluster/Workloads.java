package dev.mosey.sim.cluster;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/** Generates the named synthetic workloads from a seed. */
public final class Workloads {
  private static final int CORES = 4;
  private static final int SLOTS_PER_CORE = 8;
  private static final int MEMORY_MB = 16_384;
  private static final double THRASHING_FACTOR = 10;
  private static final double MEAN_CPU_SECONDS = 30;

  /** The workload names, in display order. */
  public static final List<String> NAMES =
      List.of(
          "poisson",
          "bursty",
          "heavy-cpu",
          "heavy-memory",
          "memory-told",
          "bag",
          "unequal",
          "one-home",
          "tides",
          "failing");

  /** The workloads that are run only by name. The oracle is no bound for the last three. */
  public static final List<String> FURTHER_NAMES = List.of("scale", "parallel", "phases", "forced");

  private Workloads() {}

  /** Returns a one-line description of a workload. */
  public static String describe(String name) {
    return switch (name) {
      case "poisson" -> "Poisson arrivals at all nodes, exponential CPU demand, load 0.8";
      case "bursty" -> "bursts of 10 to 50 tasks at one node each, load 0.7";
      case "heavy-cpu" -> "Pareto CPU demand (1.1), 2 s to 1 h, load 0.7";
      case "heavy-memory" -> "Pareto memory demand, not declared at submission, load 0.6";
      case "memory-told" -> "as heavy-memory, but declared at submission";
      case "bag" -> "all tasks submitted at once on one node, one slot per core";
      case "unequal" -> "machines of 1 to 8 cores and speed 0.5 to 4, load 0.7";
      case "one-home" -> "all tasks submitted at one node, load 0.8";
      case "tides" -> "load alternating between 1.4 and 0.2";
      case "failing" -> "lossy network, a partition, every fourth machine temporarily down";
      case "parallel" -> "every fourth task has four threads but requests one core, load 0.7";
      case "phases" -> "every second task alternates 20 s of sleep and work, on unequal machines";
      case "forced" -> "bursts of forced starts on machines with one slot per core, load 0.9";
      case "scale" -> "Poisson arrivals at every tenth node, mean 10 s of CPU, load 0.9";
      default -> throw new IllegalArgumentException("no such workload: " + name);
    };
  }

  /**
   * Generates the scenario for a named workload.
   *
   * @param nodes the number of machines, at least 2
   * @param tasks the number of tasks, at least 1
   */
  public static Scenario of(String name, int nodes, int tasks, long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    List<MachineSpec> machines = identicalMachines(nodes, CORES * SLOTS_PER_CORE);
    return switch (name) {
      case "poisson" ->
          faultFreeScenario(
              name, machines, poissonArrivals(machines, tasks, 0.8, CpuDemand.EXPONENTIAL, random));
      case "bursty" ->
          faultFreeScenario(name, machines, burstyArrivals(machines, tasks, 0.7, random));
      case "heavy-cpu" ->
          faultFreeScenario(
              name,
              machines,
              poissonArrivals(machines, tasks, 0.7, CpuDemand.HEAVY_TAILED, random));
      case "heavy-memory" ->
          heavyMemoryScenario(name, machines, tasks, /* isMemoryDeclared= */ false, random);
      case "memory-told" ->
          heavyMemoryScenario(name, machines, tasks, /* isMemoryDeclared= */ true, random);
      case "bag" -> {
        List<MachineSpec> oneSlotPerCore = identicalMachines(nodes, CORES);
        yield faultFreeScenario(name, oneSlotPerCore, bagOfTasks(tasks, random));
      }
      case "unequal" -> {
        List<MachineSpec> mixedMachines = heterogeneousMachines(nodes, random);
        yield faultFreeScenario(
            name,
            mixedMachines,
            poissonArrivals(mixedMachines, tasks, 0.7, CpuDemand.EXPONENTIAL, random));
      }
      case "one-home" ->
          faultFreeScenario(
              name,
              machines,
              withSingleHome(poissonArrivals(machines, tasks, 0.8, CpuDemand.EXPONENTIAL, random)));
      case "tides" -> faultFreeScenario(name, machines, periodicArrivals(machines, tasks, random));
      case "parallel", "phases", "forced" -> programScenario(name, nodes, tasks, random);
      case "failing" -> failureScenario(name, machines, tasks, random);
      case "scale" ->
          new Scenario(
              name,
              machines,
              largeScaleArrivals(machines, tasks, random),
              /* isMemoryDeclared= */ false,
              THRASHING_FACTOR,
              Network.LOCAL,
              /* outages= */ List.of());
      default -> throw new IllegalArgumentException("no such workload: " + name);
    };
  }

  private static Scenario programScenario(
      String name, int nodes, int count, RandomGenerator random) {
    boolean hasPhases = name.equals("phases");
    boolean isForced = name.equals("forced");
    List<MachineSpec> machines =
        hasPhases ? heterogeneousMachines(nodes, random) : identicalMachines(nodes, CORES);
    Tasks tasks =
        isForced
            ? burstyArrivals(machines, count, 0.9, random)
            : poissonArrivals(machines, count, 0.4, CpuDemand.EXPONENTIAL, random);
    for (int i = 0; i < count; i++) {
      int threads = name.equals("parallel") && i % 4 == 0 ? CORES : 1;
      tasks.setProgram(i, new Program(threads, hasPhases && i % 2 == 0 ? 20 : 0, isForced));
    }
    return faultFreeScenario(name, machines, tasks);
  }

  private static Scenario faultFreeScenario(String name, List<MachineSpec> machines, Tasks tasks) {
    return new Scenario(
        name,
        machines,
        tasks,
        /* isMemoryDeclared= */ true,
        THRASHING_FACTOR,
        Network.LOCAL,
        /* outages= */ List.of());
  }

  private static List<MachineSpec> identicalMachines(int nodes, int slots) {
    MachineSpec[] machines = new MachineSpec[nodes];
    Arrays.fill(machines, new MachineSpec(CORES, 1, MEMORY_MB, slots));
    return List.of(machines);
  }

  private static List<MachineSpec> heterogeneousMachines(int nodes, RandomGenerator random) {
    List<MachineSpec> machines = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      int cores = 1 << random.nextInt(4);
      double speed = 0.5 * (1 << random.nextInt(4));
      machines.add(new MachineSpec(cores, speed, MEMORY_MB, cores * SLOTS_PER_CORE));
    }
    return machines;
  }

  static double capacity(List<MachineSpec> machines) {
    return machines.stream().mapToDouble(machine -> machine.cores() * machine.speed()).sum();
  }

  static double exponential(double mean, RandomGenerator random) {
    return -mean * Math.log(1 - random.nextDouble());
  }

  /** Draws from a Pareto distribution, capped at a maximum. */
  static double pareto(double min, double shape, double max, RandomGenerator random) {
    return Math.min(max, min / Math.pow(1 - random.nextDouble(), 1 / shape));
  }

  /** Draws the memory size of a typical small task, in MiB. */
  private static int smallMemory(RandomGenerator random) {
    return 20 + random.nextInt(180);
  }

  /** The distribution of the tasks' CPU time, in seconds. */
  private enum CpuDemand {
    EXPONENTIAL,
    HEAVY_TAILED;

    double draw(RandomGenerator random) {
      return switch (this) {
        case EXPONENTIAL -> 0.1 + exponential(MEAN_CPU_SECONDS, random);
        case HEAVY_TAILED -> pareto(2, 1.1, 3_600, random);
      };
    }
  }

  /** Returns the sample mean. The cap on the tail makes the analytic mean inapplicable. */
  private static double mean(double[] demands) {
    return Arrays.stream(demands).average().orElse(1);
  }

  private static Tasks poissonArrivals(
      List<MachineSpec> machines,
      int count,
      double load,
      CpuDemand cpuDemand,
      RandomGenerator random) {
    double[] demands = new double[count];
    Arrays.setAll(demands, i -> cpuDemand.draw(random));
    double meanInterarrival = mean(demands) / (load * capacity(machines));
    Tasks tasks = new Tasks();
    double now = 0;
    for (double demand : demands) {
      now += exponential(meanInterarrival, random);
      tasks.add(now, demand, smallMemory(random), random.nextInt(machines.size()));
    }
    return tasks;
  }

  private static Tasks burstyArrivals(
      List<MachineSpec> machines, int count, double load, RandomGenerator random) {
    Tasks tasks = new Tasks();
    double now = 0;
    while (tasks.size() < count) {
      int burst = Math.min(count - tasks.size(), 10 + random.nextInt(41));
      int home = random.nextInt(machines.size());
      for (int i = 0; i < burst; i++) {
        tasks.add(now, CpuDemand.EXPONENTIAL.draw(random), smallMemory(random), home);
      }
      now += exponential(burst * MEAN_CPU_SECONDS / (load * capacity(machines)), random);
    }
    return tasks;
  }

  private static Tasks bagOfTasks(int count, RandomGenerator random) {
    Tasks tasks = new Tasks();
    for (int i = 0; i < count; i++) {
      tasks.add(1, pareto(5, 1.5, 600, random), smallMemory(random), 0);
    }
    return tasks;
  }

  private static Tasks withSingleHome(Tasks original) {
    Tasks tasks = new Tasks();
    for (int i = 0; i < original.size(); i++) {
      tasks.add(original.arrivalSeconds(i), original.cpuSeconds(i), original.memoryMb(i), 0);
    }
    return tasks;
  }

  private static Tasks periodicArrivals(
      List<MachineSpec> machines, int count, RandomGenerator random) {
    double totalSeconds = count * MEAN_CPU_SECONDS / capacity(machines);
    double period = Math.max(60, totalSeconds / 3);
    Tasks tasks = new Tasks();
    double now = 0;
    for (int i = 0; i < count; i++) {
      double load = 0.8 + 0.6 * Math.sin(2 * Math.PI * now / period);
      now += exponential(MEAN_CPU_SECONDS / (load * capacity(machines)), random);
      tasks.add(
          now,
          CpuDemand.EXPONENTIAL.draw(random),
          smallMemory(random),
          random.nextInt(machines.size()));
    }
    return tasks;
  }

  private static Tasks largeScaleArrivals(
      List<MachineSpec> machines, int count, RandomGenerator random) {
    Tasks tasks = new Tasks();
    double meanInterarrival = 10 / (0.9 * capacity(machines));
    double now = 0;
    int homes = Math.max(1, machines.size() / 10);
    for (int i = 0; i < count; i++) {
      now += exponential(meanInterarrival, random);
      double demand = Math.min(300, 0.1 + exponential(9.9, random));
      tasks.add(now, demand, smallMemory(random), random.nextInt(homes));
    }
    return tasks;
  }

  private static Scenario heavyMemoryScenario(
      String name,
      List<MachineSpec> machines,
      int count,
      boolean isMemoryDeclared,
      RandomGenerator random) {
    Tasks baseTasks = poissonArrivals(machines, count, 0.6, CpuDemand.EXPONENTIAL, random);
    Tasks tasks = new Tasks();
    for (int i = 0; i < count; i++) {
      int memoryMb = (int) pareto(600, 1.1, 0.75 * MEMORY_MB, random);
      tasks.add(baseTasks.arrivalSeconds(i), baseTasks.cpuSeconds(i), memoryMb, baseTasks.home(i));
    }
    return new Scenario(
        name,
        machines,
        tasks,
        isMemoryDeclared,
        THRASHING_FACTOR,
        Network.LOCAL,
        /* outages= */ List.of());
  }

  private static Scenario failureScenario(
      String name, List<MachineSpec> machines, int count, RandomGenerator random) {
    Tasks tasks = poissonArrivals(machines, count, 0.6, CpuDemand.EXPONENTIAL, random);
    long spanMillis = Math.round(1_000 * tasks.arrivalSeconds(count - 1));
    List<Outage> outages = new ArrayList<>();
    for (int i = 1; i < machines.size(); i += 4) {
      long fromMillis = 1 + random.nextLong(Math.max(1, spanMillis));
      outages.add(new Outage(i, fromMillis, fromMillis + 20_000 + random.nextLong(40_000)));
    }
    Network network =
        new Network(
            5,
            50,
            0.1,
            List.of(
                new Network.Partition(
                    spanMillis / 2, spanMillis / 2 + 30_000, machines.size() / 2)));
    return new Scenario(
        name, machines, tasks, /* isMemoryDeclared= */ true, THRASHING_FACTOR, network, outages);
  }
}
