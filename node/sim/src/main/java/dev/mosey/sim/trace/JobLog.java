package dev.mosey.sim.trace;

import java.util.List;
import java.util.Map;

/**
 * The accounting log of a batch system.
 *
 * @param jobs the jobs that ran, in submission order
 * @param cores the cluster size that the log states, or else the most cores in use at once
 * @param skipped the number of omitted records, by reason
 */
public record JobLog(
    String name, List<LoggedJob> jobs, long cores, Map<SkipReason, Integer> skipped)
    implements Trace {}
