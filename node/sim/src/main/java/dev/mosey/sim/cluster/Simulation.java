package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.load.TuneSet;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Runs one scenario under one scheduling policy. */
public final class Simulation {
  /** The names of the daemon's policies and of the oracle. */
  public static final List<String> POLICIES =
      Stream.concat(Tune.POLICY.choices().stream(), Stream.of("oracle")).toList();

  /** The baselines with a central queue, which run only batch jobs. */
  public static final List<String> CENTRAL_POLICIES = List.of("fcfs", "easy");

  private static final int FULL_CHECK_INTERVAL = 10_000;

  /** In a large cluster, each node keeps only this many of the freshest load reports. */
  private static final int LARGE_TABLE_CAPACITY = 64;

  /** Above this size, nodes no longer know the load of every other node. */
  public static final int LARGE_CLUSTER_NODES = 2_048;

  private static final int LARGE_WINDOW_MAX = 8;

  private Simulation() {}

  /** The statistics, load heat map and schedule of a run. */
  public record Result(SimulationResult statistics, LoadHeatmap heatmap, TaskTimes times) {}

  /** Runs a scenario under one of the {@link #POLICIES}, overriding the default tunes. */
  public static Result run(
      Scenario scenario, String policy, Map<String, String> overrides, long seed) {
    return simulate(scenario, policy, overrides, /* skipsIdleTime= */ false, seed);
  }

  /** Runs a recorded workload, which has no faults, and skips its idle time. */
  public static Result replay(
      Scenario scenario, String policy, Map<String, String> overrides, long seed) {
    return simulate(scenario, policy, overrides, /* skipsIdleTime= */ true, seed);
  }

  private static Result simulate(
      Scenario scenario,
      String policy,
      Map<String, String> overrides,
      boolean skipsIdleTime,
      long seed) {
    Driver driver =
        switch (policy) {
          case "oracle" -> new OracleDriver();
          case "fcfs" -> new CentralQueueDriver(/* backfills= */ false);
          case "easy" -> new CentralQueueDriver(/* backfills= */ true);
          default -> {
            Map<String, String> tuneValues = new TreeMap<>(overrides);
            tuneValues.put("policy", policy);
            Tunes tunes = new Tunes(new TuneSet(1, null, tuneValues));
            yield liveDriver(scenario, BalancePolicy.of(tunes), tunes, skipsIdleTime, seed);
          }
        };
    return run(scenario, policy, driver, seed, ModelFault.NONE, FULL_CHECK_INTERVAL);
  }

  /** Creates a driver that runs the given policy with the production gossip and placement code. */
  static LiveDriver liveDriver(Scenario scenario, BalancePolicy policy, Tunes tunes, long seed) {
    return liveDriver(scenario, policy, tunes, /* skipsIdleTime= */ false, seed);
  }

  private static LiveDriver liveDriver(
      Scenario scenario, BalancePolicy policy, Tunes tunes, boolean skipsIdleTime, long seed) {
    boolean isLarge = scenario.machines().size() > LARGE_CLUSTER_NODES;
    LiveDriver.Settings settings =
        isLarge
            ? new LiveDriver.Settings(tunes, 6, LARGE_WINDOW_MAX, LARGE_TABLE_CAPACITY)
            : LiveDriver.Settings.defaults(tunes);
    return new LiveDriver(
        policy, settings, skipsIdleTime && !isLarge, new SplittableRandom(seed ^ 0x5DEECE66DL));
  }

  static Result run(
      Scenario scenario,
      String name,
      Driver driver,
      long seed,
      ModelFault fault,
      int fullCheckInterval) {
    SimulatedCluster cluster = new SimulatedCluster(scenario, driver, fault, fullCheckInterval);
    cluster.run();
    SimulationResult statistics = cluster.recorder.toResult(scenario.name(), name, seed);
    String title = scenario.name() + ", " + name + ", seed " + seed;
    return new Result(statistics, cluster.recorder.toHeatmap(title), cluster.times);
  }
}
