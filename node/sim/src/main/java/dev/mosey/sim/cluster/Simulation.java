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
      Stream.concat(Tune.POLICY.words().stream(), Stream.of("oracle")).toList();

  private static final int THOROUGH_EVERY = 10_000;

  /** In a large cluster, each node keeps only this many of the freshest load reports. */
  private static final int REMEMBERED_MAX = 64;

  private static final int LARGE = 2_048;
  private static final int WINDOW_LARGE = 8;

  private Simulation() {}

  /** The statistics and the load history of a run. */
  public record Result(SimulationResult outcome, LoadHeatmap picture) {}

  /** Runs a scenario under one of the {@link #POLICIES}, overriding the default tunes. */
  public static Result run(
      Scenario scenario, String policy, Map<String, String> values, long seed) {
    if (policy.equals("oracle")) {
      return run(scenario, policy, new OracleDriver(), seed, ModelFault.NONE, THOROUGH_EVERY);
    }
    Map<String, String> set = new TreeMap<>(values);
    set.put("policy", policy);
    Tunes tunes = new Tunes(new TuneSet(1, null, set));
    return run(
        scenario,
        policy,
        live(scenario, BalancePolicy.of(tunes), tunes, seed),
        seed,
        ModelFault.NONE,
        THOROUGH_EVERY);
  }

  /** Creates a driver that runs the given policy with the production gossip and placement code. */
  static LiveDriver live(Scenario scenario, BalancePolicy policy, Tunes tunes, long seed) {
    boolean large = scenario.machines().size() > LARGE;
    LiveDriver.Settings settings =
        large
            ? new LiveDriver.Settings(tunes, 6, WINDOW_LARGE, REMEMBERED_MAX)
            : LiveDriver.Settings.usual(tunes);
    return new LiveDriver(policy, settings, new SplittableRandom(seed ^ 0x5DEECE66DL));
  }

  static Result run(
      Scenario scenario,
      String name,
      Driver driver,
      long seed,
      ModelFault fault,
      int thoroughEvery) {
    SimulatedCluster world = new SimulatedCluster(scenario, driver, fault, thoroughEvery);
    world.run();
    SimulationResult outcome = world.recorder.outcome(scenario.name(), name, seed);
    String title = scenario.name() + ", " + name + ", seed " + seed;
    return new Result(outcome, world.recorder.picture(title));
  }
}
