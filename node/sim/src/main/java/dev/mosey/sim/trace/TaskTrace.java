package dev.mosey.sim.trace;

import dev.mosey.sim.cluster.Scenario;
import java.util.List;

/**
 * An exported history or JSON lines: single-core tasks and the machines that they share.
 *
 * @param skippedJobs the number of history jobs skipped because they had no CPU time
 * @param warnings messages about input that is probably misspelled
 */
public record TaskTrace(Scenario scenario, int skippedJobs, List<String> warnings)
    implements Trace {}
