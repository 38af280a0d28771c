package dev.mosey.sim.replay;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import dev.mosey.sim.cluster.QueueStatistics;
import dev.mosey.sim.cluster.SimulationResult;
import dev.mosey.sim.trace.SkipReason;
import java.util.Map;

/**
 * The outcome of one replay. As JSON, it extends the statistics of any other run.
 *
 * @param load the factor by which the arrival rate was multiplied
 * @param multiNodeJobs the number of jobs that ran on several machines at once
 * @param splitJobs the number of jobs that fitted no machine and became arrays
 * @param oversizedJobs the number of jobs that fitted no machine and were skipped
 * @param skippedRecords the number of the log's other records that were not replayed
 */
public record ReplayResult(
    @JsonUnwrapped SimulationResult statistics,
    @JsonUnwrapped QueueStatistics queue,
    String machines,
    double load,
    int multiNodeJobs,
    int splitJobs,
    int oversizedJobs,
    int skippedRecords,
    Map<SkipReason, Integer> skippedByReason) {}
