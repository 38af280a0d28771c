package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * The compatibility settings of a job written for Slurm. Such a job gets the {@code SLURM_...}
 * variables, and output files that are named by sbatch patterns and written while it runs. Without
 * a separate file, stderr goes to the stdout file.
 *
 * @param signal the signal to send before the time limit, or null
 * @param signalSeconds how long before the limit to send it, or null
 * @param batch true to signal the batch script itself, rather than the steps that it starts with
 *     srun
 * @param append true to append to existing output files, rather than truncate them
 * @param partition the partition exactly as the user gave it, or null
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record SlurmSpec(
    Integer signal, Integer signalSeconds, Boolean batch, Boolean append, String partition) {}
