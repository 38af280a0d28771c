package dev.mosey.sim.trace;

import dev.mosey.sim.cluster.Scenario;

/**
 * An exported history or JSON lines: single-core tasks and the machines that they share.
 *
 * @param skippedJobs the number of history jobs skipped because they had no CPU time
 */
public record TaskTrace(Scenario scenario, int skippedJobs) implements Trace {}
