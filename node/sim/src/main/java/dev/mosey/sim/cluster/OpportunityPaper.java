package dev.mosey.sim.cluster;

import dev.mosey.sim.cli.TextTable;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.LongStream;

/**
 * Reproduces the experiment of Amir, Awerbuch, Barak, Borgstrom and Keren (2000): the mean slowdown
 * of heavy-tailed jobs on six heterogeneous machines. {@code docs/administrators/simulator.md}
 * explains the parameters that the papers do not specify.
 */
public final class OpportunityPaper {
  /** The paper's machines, with speeds relative to 200 MHz. */
  private static final List<MachineSpec> MACHINES =
      List.of(
          new MachineSpec(1, 1, 64, 100_000),
          new MachineSpec(1, 1, 64, 100_000),
          new MachineSpec(1, 1, 64, 100_000),
          new MachineSpec(1, 0.665, 32, 100_000),
          new MachineSpec(1, 0.665, 32, 100_000),
          new MachineSpec(1, 0.45, 24, 100_000));

  private static final double LAST_ARRIVAL_SECONDS = 10_000;
  private static final double THRASHING_FACTOR = 10;

  /** 10 Mb/s Ethernet. */
  private static final Network ETHERNET = new Network(1, 1, 0, List.of());

  private static final double SETUP_SECONDS = 0.1;
  private static final double INTERARRIVAL_SECONDS = 8;
  private static final double CPU_SECONDS_MAX = 10_000;
  private static final double MEMORY_MB_MAX = 60;
  private static final double MEMORY_MB_MIN = 2;
  private static final double CPU_SECONDS_MIN = 2;

  /** Averages of 3,000 scenarios, as published. */
  private static final Map<String, String> PUBLISHED_SLOWDOWNS =
      Map.of(
          "pvm", "+68% on mosix",
          "enhanced-pvm", "9.795",
          "mosix", "8.557",
          "enhanced-mosix", "7.479");

  /** The strategies, in the order of the table. */
  public static final List<String> STRATEGIES =
      List.of("pvm", "enhanced-pvm", "mosix", "enhanced-mosix", "threshold", "opportunity-cost");

  private OpportunityPaper() {}

  /** Generates the scenario for a seed. */
  static Scenario scenario(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    Tasks tasks = new Tasks();
    double now = Workloads.exponential(INTERARRIVAL_SECONDS, random);
    while (now < LAST_ARRIVAL_SECONDS) {
      double cpu = Workloads.pareto(CPU_SECONDS_MIN, 1, CPU_SECONDS_MAX, random);
      int memoryMb = (int) Math.round(Workloads.pareto(MEMORY_MB_MIN, 1, MEMORY_MB_MAX, random));
      tasks.add(now, cpu, memoryMb, random.nextInt(MACHINES.size()));
      now += Workloads.exponential(INTERARRIVAL_SECONDS, random);
    }
    return new Scenario(
        "paper",
        MACHINES,
        tasks,
        /* isMemoryDeclared= */ true,
        THRASHING_FACTOR,
        ETHERNET,
        /* outages= */ List.of());
  }

  /** Runs one strategy on the scenario for a seed. */
  static SimulationResult run(String strategy, long seed) {
    Scenario scenario = scenario(seed);
    for (PublishedDriver.Kind kind : PublishedDriver.Kind.values()) {
      if (kind.label().equals(strategy)) {
        PublishedDriver driver =
            new PublishedDriver(kind, SETUP_SECONDS, new SplittableRandom(~seed));
        return Simulation.run(scenario, strategy, driver, seed, ModelFault.NONE, 1_000_000)
            .statistics();
      }
    }
    Map<String, String> tunes =
        Map.of("cost.setup", String.valueOf(SETUP_SECONDS), "cost.bandwidth", "1");
    return Simulation.run(scenario, strategy, tunes, seed).statistics();
  }

  /**
   * Returns each strategy's mean slowdowns for consecutive seeds starting at {@code firstSeed}.
   *
   * @param scenarios the number of scenarios for the four published strategies
   * @param liveScenarios the number for Mosey's policies, which are much slower to simulate because
   *     they gossip
   */
  public static Map<String, List<Double>> slowdowns(
      long firstSeed, int scenarios, int liveScenarios) {
    Map<String, List<Double>> slowdowns = new LinkedHashMap<>();
    for (String strategy : STRATEGIES) {
      int count = Simulation.POLICIES.contains(strategy) ? liveScenarios : scenarios;
      slowdowns.put(
          strategy,
          LongStream.range(firstSeed, firstSeed + count)
              .parallel()
              .mapToObj(seed -> run(strategy, seed).meanSlowdown())
              .toList());
    }
    return slowdowns;
  }

  /**
   * Tabulates each strategy's mean, its mean over the common scenarios, and the published value.
   */
  public static TextTable table(Map<String, List<Double>> slowdowns) {
    TextTable table =
        new TextTable("strategy", "scenarios", "slowdown", "95%", "on shared", "published");
    int commonCount = slowdowns.values().stream().mapToInt(List::size).min().orElse(0);
    slowdowns.forEach((strategy, values) -> {
      Estimate estimate = Estimate.of(values);
      table.add(
          strategy,
          values.size(),
          estimate.mean(),
          "+-" + estimate.halfWidthText(),
          Estimate.of(values.subList(0, commonCount)).mean(),
          PUBLISHED_SLOWDOWNS.getOrDefault(strategy, "-"));
    });
    return table;
  }
}
