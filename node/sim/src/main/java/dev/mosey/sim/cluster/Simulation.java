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

  private static final int FULL_CHECK_INTERVAL = 10_000;

  /** In a large cluster, each node keeps only this many of the freshest load reports. */
  private static final int LARGE_TABLE_CAPACITY = 64;

  private static final int LARGE_CLUSTER_NODES = 2_048;
  private static final int LARGE_WINDOW_MAX = 8;

  private Simulation() {}

  /** The statistics and the load heat map of a run. */
  public record Result(SimulationResult statistics, LoadHeatmap heatmap) {}

  /** Runs a scenario under one of the {@link #POLICIES}, overriding the default tunes. */
  public static Result run(
      Scenario scenario, String policy, Map<String, String> overrides, long seed) {
    if (policy.equals("oracle")) {
      return run(scenario, policy, new OracleDriver(), seed, ModelFault.NONE, FULL_CHECK_INTERVAL);
    }
    Map<String, String> tuneValues = new TreeMap<>(overrides);
    tuneValues.put("policy", policy);
    Tunes tunes = new Tunes(new TuneSet(1, null, tuneValues));
    return run(
        scenario,
        policy,
        liveDriver(scenario, BalancePolicy.of(tunes), tunes, seed),
        seed,
        ModelFault.NONE,
        FULL_CHECK_INTERVAL);
  }

  /** Creates a driver that runs the given policy with the production gossip and placement code. */
  static LiveDriver liveDriver(Scenario scenario, BalancePolicy policy, Tunes tunes, long seed) {
    boolean isLarge = scenario.machines().size() > LARGE_CLUSTER_NODES;
    LiveDriver.Settings settings =
        isLarge
            ? new LiveDriver.Settings(tunes, 6, LARGE_WINDOW_MAX, LARGE_TABLE_CAPACITY)
            : LiveDriver.Settings.defaults(tunes);
    return new LiveDriver(policy, settings, new SplittableRandom(seed ^ 0x5DEECE66DL));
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
    return new Result(statistics, cluster.recorder.toHeatmap(title));
  }
}
