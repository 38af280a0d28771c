package dev.mosey.policy.load;

import dev.mosey.protocol.job.Resources;

/**
 * Load arithmetic. Load is CPU demand divided by capacity: runnable work / (cores x speed). A load
 * of 1.0 means one runnable process per standard core.
 */
public final class Loads {
  /** The CPU demand, in cores, of a task that requests none. */
  public static final double DEFAULT_DEMAND = 1.0;

  /** Listed with a load report's free resources: the cores that tasks use beyond their requests. */
  public static final String UNDECLARED = "load:undeclared";

  private Loads() {}

  /** Returns the number of cores that a task with this request keeps busy. */
  public static double demand(Resources request) {
    double cores = Math.max(request.cores(), request.get(Resources.NODE_CORES));
    return cores > 0 ? cores : DEFAULT_DEMAND;
  }

  /** Converts a demand in cores to load. The core count and speed must be positive. */
  public static double load(double demand, double cores, double speed) {
    return demand / (cores * speed);
  }

  /** Returns the load after adding the demand, as in MOSIX's best-node search. */
  public static double afterArrival(double load, double demand, double cores, double speed) {
    return load + load(demand, cores, speed);
  }

  /**
   * Returns the seconds needed for work that takes one second on an idle standard core: 1 / speed
   * on a dedicated core, or the load if cores are shared.
   */
  public static double slowdown(double load, double speed) {
    return Math.max(load, 1 / speed);
  }
}
