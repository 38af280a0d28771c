package dev.mosey.sim.cluster;

/**
 * The statistics of one run. A task's slowdown is (finish - arrival) / CPU demand.
 *
 * @param seed the seed of the workload and of all random decisions
 * @param nodes the number of machines
 * @param tasks the number of tasks
 * @param makespanSeconds the time at which the last task finished
 * @param meanResponseSeconds the mean time from arrival to finish
 * @param movesPerTask completed migrations per task
 * @param cameBack the fraction of migrations that returned a task to its previous machine
 * @param cameBackSoon the fraction that did so within a minute
 * @param restarts the number of task restarts caused by machine failures
 * @param predictedGainSeconds the mean predicted gain of the evaluated migrations
 * @param realisedGainSeconds their mean actual gain, net of downtime
 * @param reportAgeMeanSeconds the mean age of the load reports that decisions used
 * @param reportAgeMaxSeconds the maximum age of those reports
 */
public record SimulationResult(
    String workload,
    String policy,
    long seed,
    int nodes,
    int tasks,
    double makespanSeconds,
    double meanSlowdown,
    double medianSlowdown,
    double p95Slowdown,
    double meanResponseSeconds,
    double movesPerTask,
    double cameBack,
    double cameBackSoon,
    long restarts,
    double predictedGainSeconds,
    double realisedGainSeconds,
    double reportAgeMeanSeconds,
    double reportAgeMaxSeconds) {}
